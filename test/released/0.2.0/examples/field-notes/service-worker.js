// Keeps the files of the page, so that it loads without a network. The client keeps the data.
const { caches, fetch } = globalThis;

async function keepFiles() {
  const [cache, list] = await Promise.all([caches.open("field-notes"), fetch("/files.json")]);
  await cache.addAll(await list.json());
}

globalThis.addEventListener("install", (event) => event.waitUntil(keepFiles()));
globalThis.addEventListener("fetch", (event) => {
  event.respondWith(fetch(event.request).catch(() => caches.match(event.request)));
});
