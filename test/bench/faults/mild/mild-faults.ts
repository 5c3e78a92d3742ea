import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { FaultMachines } from "#/test/support/faults/fault-machines.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { DEATH_MESSAGE, GatewayProcess } from "#/test/support/network/gateway-process.ts";
import { removeOnExit, type Contender } from "#/test/bench/shared/contender.ts";
import { buildDriver } from "#/test/bench/shared/driver.ts";
import { writeResults } from "#/test/bench/shared/result-files.ts";
import { describeSetup } from "#/test/bench/shared/setup.ts";
import { markdownTable } from "#/test/bench/shared/table.ts";
import type { MildOptions } from "../options.ts";
import { monotonicMs } from "../workload.ts";
import type { Evidence } from "./assertions.ts";
import type { MildCase } from "./cases.ts";
import { extent, findings, judge, type Finding } from "./judge.ts";
import { resultTable, type CaseResult } from "./result-table.ts";
import { runCase } from "./run-case.ts";

/** The Go client logs in before each stream, so the default cost would make the cases with passwords a test of the CPU. */
const FLAGS = ["--bcrypt-cost=4"];

/** Runs `npm run bench -- faults --mild`. An exception fails only its own case. */
export async function mildFaults(options: MildOptions, verdicts: Verdicts): Promise<void> {
  const { cases, contenders, out, fileName } = options;
  const driverProgram = buildDriver();
  const setup = describeSetup(contenders, [["Disk", "ext4 on a loop device for each member"]]);
  const results: CaseResult[] = [];
  for (const mildCase of cases) {
    for (const server of contenders) {
      console.log(`\n${mildCase.name}, ${server.label}: ${mildCase.title}`);
      await verdicts.part(`${mildCase.name}, ${server.label}`, async (part) => {
        const found = await runOnNewCluster({ mildCase, server, driverProgram }, options, part);
        results.push({ name: mildCase.name, server: server.label, findings: found });
      });
    }
  }
  const text = `${["# Mild faults", markdownTable(["", ""], setup), resultTable(results, options)].join("\n\n")}\n`;
  console.log(`\n${text}`);
  console.log(writeResults(out, fileName, text, { setup: Object.fromEntries(setup), results }));
}

/** The members' logs and the clients' observations are kept if a check fails. */
async function runOnNewCluster(
  {
    mildCase,
    server,
    driverProgram,
  }: { readonly mildCase: MildCase; readonly server: Contender; readonly driverProgram: string },
  { isVerbose, keepsLogs, gateway: gatewayBinary }: MildOptions,
  verdicts: Verdicts,
): Promise<readonly Finding[]> {
  await using machines = await FaultMachines.create(mildCase.members);
  const cluster = await machines.createCluster({ binary: server.binary, flags: [...FLAGS, ...server.flags] });
  const cancelRemoval = removeOnExit(cluster.folder);
  let hasPassed = false;
  try {
    await cluster.start();
    await using gateway = await GatewayProcess.probing(gatewayBinary, cluster.endpoints);
    const evidence = await runCase(mildCase, { machines, members: cluster.members, driverProgram });
    saveEvidence(cluster.folder, evidence);
    verdicts.report(extent(evidence));
    const found = findings(mildCase, evidence, server.binary.isKvorum);
    for (const finding of found) judge(verdicts, finding, isVerbose);
    verdicts.check(gateway.count(DEATH_MESSAGE) === 0, "the gateway has taken no machine for dead");
    hasPassed = !verdicts.hasFailed;
    return found;
  } finally {
    for (const { name, isRunning, exit } of cluster.members)
      if (!isRunning) verdicts.report(`${name} exited with ${String(exit)}`);
    cancelRemoval();
    await machines.repair();
    await cluster.destroy(keepsLogs || !hasPassed);
  }
}

/** Writes the rounds and the observations in order, each with its wall-clock time for a comparison with the logs. */
function saveEvidence(folder: string, { rounds, observations }: Evidence): void {
  const offsetMs = Date.now() - monotonicMs();
  const lines = [...rounds.map((round) => ({ kind: "round", atMs: round.startMs, ...round })), ...observations]
    .toSorted((a, b) => a.atMs - b.atMs)
    .map((each) => `${JSON.stringify({ time: new Date(each.atMs + offsetMs), ...each })}\n`);
  writeFileSync(join(folder, "observations.jsonl"), lines.join(""));
}
