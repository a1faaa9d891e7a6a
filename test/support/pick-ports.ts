/**
 * Ports that are free now and stay free for long enough: below the range that the system takes for
 * outgoing connections, at a random place so that runs side by side do not meet.
 */
import { createSocket } from "node:dgram";
import { createServer } from "node:net";

const lowest = 10_000;
const highest = 30_000;

export async function pickPorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  let port = lowest + Math.floor(Math.random() * (highest - lowest));
  while (ports.length < count) {
    if ((await reserve(port)) && (await isFree(port))) ports.push(port);
    port = port >= highest ? lowest : port + 1;
  }
  return ports;
}

/** Returns the first of two ports that follow each other. */
export async function pickTwoPorts(): Promise<number> {
  for (;;) {
    const ports = await pickPorts(4);
    const first = ports.find((port) => ports.includes(port + 1));
    if (first !== undefined) return first;
  }
}

/**
 * Holds the UDP port of the same number until this process ends, so that no other test picks the
 * port while its node is not running.
 */
function reserve(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = createSocket("udp4").unref();
    socket.once("error", () => socket.close(() => resolve(false)));
    socket.bind(port, "127.0.0.1", () => resolve(true));
  });
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once("error", () => {
      resolve(false);
    });
    server.listen(port, "127.0.0.1", () => {
      server.close(() => {
        resolve(true);
      });
    });
  });
}
