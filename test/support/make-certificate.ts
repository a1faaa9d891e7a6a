/** Makes certificates with the `openssl` command, as an operator would. */
import { execFile } from "node:child_process";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { promisify } from "node:util";

export interface Certificates {
  readonly folder: string;
  /** Signs all that `make` makes. */
  readonly authority: string;
  /** Writes `NAME.key` and `NAME.crt`, valid for `names`, such as `DNS:a.test` or `IP:127.0.0.2`. */
  make(
    name: string,
    names: readonly string[],
    days?: number,
  ): Promise<{ key: string; cert: string }>;
  remove(): Promise<void>;
}

const newKey = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes"];

export async function makeCertificates(): Promise<Certificates> {
  const folder = await mkdtemp(path.join(tmpdir(), "certificates-"));
  const openssl = (...words: readonly string[]) =>
    promisify(execFile)("openssl", words, { cwd: folder });
  await openssl(
    ...["req", "-x509", ...newKey, "-days", "30", "-subj", "/CN=Test authority"],
    ...["-keyout", "ca.key", "-out", "ca.crt"],
  );
  return {
    folder,
    authority: await readFile(path.join(folder, "ca.crt"), "utf8"),
    async make(name, names, days = 30) {
      const [key, cert] = [`${name}.key`, `${name}.crt`];
      await openssl(
        ...[
          "req",
          "-new",
          ...newKey,
          "-subj",
          `/CN=${name}`,
          "-keyout",
          key,
          "-out",
          `${name}.csr`,
        ],
        ...["-addext", `subjectAltName=${names.join(",")}`],
        ...["-addext", "basicConstraints=critical,CA:FALSE"],
      );
      // Unlike `req`, this command accepts 0 days, which gives a certificate that expires at once.
      await openssl(
        ...["x509", "-req", "-in", `${name}.csr`, "-copy_extensions", "copy", "-days", `${days}`],
        ...["-CA", "ca.crt", "-CAkey", "ca.key", "-out", cert],
      );
      return { key: path.join(folder, key), cert: path.join(folder, cert) };
    },
    remove: () => rm(folder, { recursive: true }),
  };
}
