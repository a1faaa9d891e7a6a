/**
 * Machines of a network, made of network namespaces that belong to nobody else: each has an address
 * and a name table of its own, and hangs on a switch by a cable that can be pulled. Needs root and
 * iproute2; this machine's own network is not touched.
 */
import { execFile } from "node:child_process";
import { mkdir, rm, writeFile } from "node:fs/promises";
import { promisify } from "node:util";
import type { ProcessPlace } from "../../scripts/cluster/process-place.ts";

/** `ip netns exec` shows its processes what is in here as `/etc`. */
const namespaceFiles = "/etc/netns";
const subnet = "10.77.0";
const switchName = "switch";

export class HostNetwork {
  readonly #prefix = `latticework-${process.pid}-`;
  readonly #made: string[] = [];
  readonly #hosts: readonly string[];

  private constructor(hosts: readonly string[]) {
    this.#hosts = hosts;
  }

  /** @param hosts at most 10 characters each */
  static async create(hosts: readonly string[]): Promise<HostNetwork> {
    const network = new HostNetwork(hosts);
    try {
      await network.#build();
      return network;
    } catch (error) {
      await network.remove();
      throw error;
    }
  }

  async #build(): Promise<void> {
    await this.#add(switchName);
    await this.#ip(switchName, "link", "add", "name", "bridge", "type", "bridge");
    await this.#ip(switchName, "link", "set", "dev", "bridge", "up");
    for (const host of this.#hosts) {
      await this.#add(host);
      const end = ["peer", "name", "eth0", "netns", this.#prefix + host];
      await this.#ip(switchName, "link", "add", "name", host, "type", "veth", ...end);
      await this.#ip(switchName, "link", "set", "dev", host, "master", "bridge", "up");
      await this.#ip(host, "address", "add", `${this.addressOf(host)}/24`, "dev", "eth0");
      await this.#ip(host, "link", "set", "dev", "lo", "up");
      await this.#ip(host, "link", "set", "dev", "eth0", "up");
    }
  }

  async #add(name: string): Promise<void> {
    const namespace = this.#prefix + name;
    await promisify(execFile)("ip", ["netns", "add", namespace]);
    this.#made.push(namespace);
    await mkdir(`${namespaceFiles}/${namespace}`, { recursive: true });
  }

  async #ip(host: string, ...words: readonly string[]): Promise<void> {
    await promisify(execFile)("ip", ["-n", this.#prefix + host, ...words]);
  }

  addressOf(host: string): string {
    return `${subnet}.${this.#hosts.indexOf(host) + 1}`;
  }

  /** For processes that run there. */
  place(host: string, environment: ProcessPlace["environment"] = {}): ProcessPlace {
    return { inside: ["ip", "netns", "exec", this.#prefix + host], environment };
  }

  /** From now on every host finds these names; a name may stand for several hosts. */
  async setNames(names: Readonly<Record<string, readonly string[]>>): Promise<void> {
    const lines = Object.entries(names).flatMap(([name, hosts]) =>
      hosts.map((host) => `${this.addressOf(host)} ${name}\n`),
    );
    const table = `127.0.0.1 localhost\n${lines.join("")}`;
    // Written in place: running processes see the file itself, and not its name.
    for (const namespace of this.#made) {
      await writeFile(`${namespaceFiles}/${namespace}/hosts`, table);
    }
  }

  /** Pulls the cable: nobody is told. */
  cut(host: string): Promise<void> {
    return this.#ip(switchName, "link", "set", "dev", host, "down");
  }

  heal(host: string): Promise<void> {
    return this.#ip(switchName, "link", "set", "dev", host, "up");
  }

  /** Its processes must have ended. */
  async remove(): Promise<void> {
    for (const namespace of this.#made.splice(0)) {
      await promisify(execFile)("ip", ["netns", "delete", namespace]);
      await rm(`${namespaceFiles}/${namespace}`, { recursive: true, force: true });
    }
  }
}
