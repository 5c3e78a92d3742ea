import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runCommand, type Program } from "./shell.ts";

/** The certificates and the key from a Secret such as NAME-connection, as temporary files for a client. */
export class ClientFiles {
  /** The environment variables that point the client to the files. */
  readonly env: Readonly<Record<string, string>>;
  readonly #folder: string;

  private constructor(folder: string) {
    const [cacert, cert, key] = FILES.map((file) => join(folder, file)) as [string, string, string];
    this.env = { ETCDCTL_CACERT: cacert, ETCDCTL_CERT: cert, ETCDCTL_KEY: key };
    this.#folder = folder;
  }

  static async fetch(kubectl: Program, namespace: string, secret: string): Promise<ClientFiles> {
    const folder = mkdtempSync(join(tmpdir(), "kvorum-demo-"));
    for (const file of FILES) {
      const template = `--output=go-template={{index .data "${file}" | base64decode}}`;
      const args = [`--namespace=${namespace}`, "get", "secret", secret, template];
      const text = await runCommand(kubectl, args, { outputFile: file, show: "detail" });
      writeFileSync(join(folder, file), text, { mode: 0o600 });
    }
    return new ClientFiles(folder);
  }

  remove(): void {
    rmSync(this.#folder, { recursive: true });
  }
}

const FILES = ["ca.crt", "tls.crt", "tls.key"] as const;
