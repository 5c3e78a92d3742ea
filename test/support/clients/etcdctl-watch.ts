import { spawn, type ChildProcessWithoutNullStreams } from "node:child_process";
import { createInterface } from "node:readline";
import { etcdBinary } from "../members/etcd-binaries.ts";

/** Runs `etcdctl watch`, which shows how etcd's Go client behaves. The watched keys must get only puts. */
export class EtcdctlWatch implements Disposable {
  /** The key of each event so far. */
  readonly keys: string[] = [];
  /** What etcdctl has printed to its standard error. */
  errors = "";
  readonly #child: ChildProcessWithoutNullStreams;

  /** Each of `watches` has the arguments of one watch. They all share one stream. */
  constructor(endpoints: readonly string[], user: string, watches: readonly string[]) {
    const flags = [`--endpoints=${endpoints.join()}`, `--user=${user}`, "--dial-timeout=20s"];
    this.#child = spawn(etcdBinary("etcdctl"), [...flags, "watch", "--interactive"]);
    for (const watch of watches) this.#child.stdin.write(`watch ${watch}\n`);
    this.#child.stderr.on("data", (chunk: Buffer) => (this.errors += chunk.toString()));
    let previous = "";
    createInterface(this.#child.stdout).on("line", (line) => {
      if (previous === "PUT") this.keys.push(line);
      previous = line;
    });
  }

  /** The reasons that etcdctl has given for the end of its watches. */
  get cancellations(): readonly string[] {
    return this.errors.split("\n").filter((line) => line.startsWith("watch was canceled"));
  }

  [Symbol.dispose](): void {
    this.#child.kill("SIGKILL");
  }
}
