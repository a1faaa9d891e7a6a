/** `npm run remove-shop` deletes the shop, and keeps sign-in and everything of your own. */
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";

const home = `export default function Home() {
  return <h1>Your application starts in app/page.tsx</h1>;
}
`;

function edit(file: string, change: (text: string) => string) {
  writeFileSync(file, change(readFileSync(file, "utf8")));
}

for (const file of ["functions.ts", "dev.ts"])
  edit(file, (text) => text.replaceAll(/^.*\/\/ shop\r?\n/gm, ""));
edit("README.md", (text) => text.replace(/^## The shop\s[^]*?(?=^## )/m, ""));
edit("package.json", (text) => {
  const settings = JSON.parse(text.replace(" shop/shop.test.ts", "")) as { scripts: object };
  Reflect.deleteProperty(settings.scripts, "remove-shop");
  return `${JSON.stringify(settings, undefined, 2)}\n`;
});
if (!existsSync("app/page.tsx")) writeFileSync("app/page.tsx", home);
// `.next` has types that import the shop's pages.
for (const folder of ["app/(shop)", "shop", ".next"])
  rmSync(folder, { recursive: true, force: true });

console.log("The shop is gone. Name your application in app/layout.tsx.");
console.log("Delete the folder data too, if you do not need its users.");
