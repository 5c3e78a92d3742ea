import type { Command } from "commander";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { compare } from "../shared/comparison.ts";
import { scratchFolder, startCluster } from "../shared/contender.ts";
import { driverTlsFlags, issueCertificate } from "../shared/mutual-tls.ts";
import { supervise } from "../shared/supervise.ts";
import { CORES_LAYOUT } from "./layout.ts";
import { readOptions } from "./options.ts";

const QUOTA_BYTES = 8 * 1024 ** 3;

/** Runs `npm run bench -- cores`. */
export async function cores(command: Command, verdicts: Verdicts): Promise<void> {
  const options = readOptions(command);
  const { cases, seconds, ioThreads } = options;
  await compare(verdicts, {
    ...options,
    title: "The main thread and I/O threads",
    workload: [
      ["Cluster", "One member, mutual TLS with ECDSA certificates. etcd has a separate port for HTTP"],
      ["I/O threads", String(ioThreads)],
      [
        "Method",
        `Each load runs for ${String(seconds)} s after a warm-up. Figures are medians, with the range of the rounds' ratios`,
      ],
    ],
    layout: CORES_LAYOUT,
    runs: cases.map(({ name, run }) => ({
      name,
      async *run(server, program) {
        await using cleanUp = new AsyncDisposableStack();
        const tls = await issueCertificate(scratchFolder(cleanUp));
        const member = (await startCluster(server, { size: 1, quotaBytes: QUOTA_BYTES, tls }, cleanUp)).member(0);
        const testbed = { member, isKvorum: server.binary.isKvorum, program, tlsFlags: driverTlsFlags(tls), seconds };
        yield* await supervise(name, [member], () => run(testbed));
      },
    })),
  });
}
