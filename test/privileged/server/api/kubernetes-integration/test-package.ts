import { spawn } from "node:child_process";
import { once } from "node:events";
import {
  appendFileSync,
  closeSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { kubernetesSource, kubernetesStagingSource, kubernetesTestBinary } from "#/tools/kubernetes/binaries.ts";
import { etcdctlBinary } from "#/tools/programs/etcd-binaries.ts";
import type { ServerBinary } from "#/test/support/members/server-binary.ts";
import { parseCases, parseReport, type TestRun } from "./judge.ts";

const OBSERVED_SERVER = join(import.meta.dirname, "observed-server.sh");
const TEST_TIMEOUT = "20m";

/**
 * The tests would use any etcd on 127.0.0.1:2379, so each gets an empty network. The API server takes its address from
 * the default route, which leads to a bridge without ports. The PID namespace ends the server of a test that crashed.
 *
 * Some tests write certificates among the sources, which are in Go's module cache, so an overlay covers them. It also
 * adds the API's test data, which the published module lacks and `TestEtcdStoragePath` reads.
 */
const ISOLATION = [
  "ip link set lo up",
  "ip link add nowhere type bridge",
  "ip address add 192.0.2.1/24 dev nowhere",
  "ip link set nowhere up",
  "ip route add default via 192.0.2.2",
  "source=$1 api=$2 package=$3 overlay=$TMPDIR/overlay",
  "shift 3",
  'mkdir "$overlay"',
  'mount -t tmpfs tmpfs "$overlay"',
  'mkdir -p "$overlay/work" "$overlay/upper/staging/src/k8s.io"',
  'ln -s "$api" "$overlay/upper/staging/src/k8s.io/api"',
  'mount -t overlay -o "lowerdir=$source,upperdir=$overlay/upper,workdir=$overlay/work" overlay "$source"',
  'cd "$source/$package"',
  '"$@"',
].join("\n");
const UNSHARE_FLAGS = ["--net", "--pid", "--mount-proc", "--fork", "--kill-child"] as const;

/** One package of Kubernetes' integration tests. The constructor builds it, unless it is cached. */
export class TestPackage {
  readonly #path: string;
  readonly #program: string;
  readonly #source: string = kubernetesSource();
  readonly #apiSource: string = kubernetesStagingSource("api");

  constructor(name: string) {
    this.#path = `test/integration/${name}`;
    this.#program = kubernetesTestBinary(this.#path);
  }

  /** Returns the top-level tests whose names match. Even for that, the program starts a server. */
  async list(pattern: string, server: ServerBinary, logFile: string): Promise<readonly string[]> {
    const { isPassed } = await this.#execute([`-test.list=${pattern}`], server, logFile);
    if (!isPassed) throw new Error(`${this.#path} could not list its tests: see ${logFile}`);
    return readFileSync(logFile, "utf8").match(/^Test\w*$/gm) ?? [];
  }

  /** Runs one top-level test in a process of its own, on a new server. */
  run(test: string, server: ServerBinary, logFile: string): Promise<TestRun> {
    const flags = [`-test.run=^${test}$`, "-test.v", "-test.parallel=2", `-test.timeout=${TEST_TIMEOUT}`];
    return this.#execute(flags, server, logFile);
  }

  async #execute(flags: readonly string[], server: ServerBinary, logFile: string): Promise<TestRun> {
    const folder = mkdtempSync(join(tmpdir(), "kvorum-k8s-"));
    mkdirSync(dirname(logFile), { recursive: true });
    const log = openSync(logFile, "w");
    try {
      const report = writeEtcdCommand(folder, server);
      const { KUBE_INTEGRATION_ETCD_URL: _url, PATH: path = "", ...env } = process.env;
      const command = [
        "sh",
        "-ec",
        ISOLATION,
        "sh",
        this.#source,
        this.#apiSource,
        this.#path,
        this.#program,
        ...flags,
      ];
      const child = spawn("unshare", [...UNSHARE_FLAGS, ...command], {
        stdio: ["ignore", log, log],
        env: { ...env, PATH: `${folder}${delimiter}${path}`, TMPDIR: folder },
      });
      const [code] = (await once(child, "exit")) as [number | null];
      const { writes, lostServers } = parseReport(readFileSync(report, "utf8"));
      if (code === 0 && lostServers > 0) appendFileSync(logFile, "A server did not answer when the test stopped it.\n");
      return {
        isPassed: code === 0 && lostServers === 0,
        cases: parseCases(readFileSync(logFile, "utf8")),
        writes,
        lostServers,
      };
    } finally {
      closeSync(log);
      rmSync(folder, { recursive: true, force: true });
    }
  }
}

/** Writes the `etcd` that the tests find on their PATH, and returns the path of its report. */
function writeEtcdCommand(folder: string, server: ServerBinary): string {
  const report = join(folder, "report.jsonl");
  writeFileSync(report, "");
  const words = [OBSERVED_SERVER, report, etcdctlBinary(), ...server.command].map((word) => `"${word}"`);
  writeFileSync(join(folder, "etcd"), `#!/bin/sh\nexec ${words.join(" ")} "$@"\n`, { mode: 0o755 });
  return report;
}
