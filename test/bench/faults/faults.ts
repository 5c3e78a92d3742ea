import type { Command } from "commander";
import { hashAgreement, hashText } from "#/test/support/clients/hash-agreement.ts";
import { FaultMachines } from "#/test/support/faults/fault-machines.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { removeOnExit, type Contender } from "../shared/contender.ts";
import { buildDriver } from "../shared/driver.ts";
import { writeResults } from "../shared/result-files.ts";
import { describeSetup, type Setup } from "../shared/setup.ts";
import { markdownTable } from "../shared/table.ts";
import { mildFaults } from "./mild/mild-faults.ts";
import { readMildOptions, readOptions, type Options } from "./options.ts";
import { runFault } from "./run-fault.ts";
import { cpuTable, faultTables, figuresLine, type FaultSample } from "./tables.ts";
import { CALL_TIMEOUT_MS, CALLS_PER_SECOND, HOLDERS, LEASE_TTL_SECONDS } from "./workload.ts";

const MAX_PRINTED_VIOLATIONS = 5;

/** Runs `npm run bench -- faults`. The order of the servers is reversed in every second round. */
export async function faults(command: Command, verdicts: Verdicts): Promise<void> {
  if (command.getOptionValue("mild") === true) return await mildFaults(readMildOptions(command), verdicts);
  const options = readOptions(command);
  const { contenders, rounds, out, fileName } = options;
  const driverProgram = buildDriver();
  const setup = describeSetup(contenders, describeWorkload(options));
  const samples: FaultSample[] = [];
  for (let round = 1; round <= rounds; round++) {
    for (const server of round % 2 === 1 ? contenders : contenders.toReversed()) {
      console.log(`round ${String(round)} of ${String(rounds)}, ${server.label}`);
      samples.push(...(await runRound({ round, server, driverProgram }, options, verdicts)));
    }
  }
  const parts = [
    "# A failing member",
    markdownTable(["", ""], setup),
    ...faultTables(samples, options, verdicts),
    ...cpuTable(samples, options),
  ];
  const text = `${parts.join("\n\n")}\n`;
  console.log(`\n${text}`);
  console.log(writeResults(out, fileName, text, { setup: Object.fromEntries(setup), samples }));
}

/** Runs all faults on one new cluster. The members' logs are kept if a check fails. */
async function runRound(
  {
    round,
    server,
    driverProgram,
  }: { readonly round: number; readonly server: Contender; readonly driverProgram: string },
  options: Options,
  verdicts: Verdicts,
): Promise<readonly FaultSample[]> {
  await using machines = await FaultMachines.create();
  const cluster = await machines.createCluster(server);
  const { members } = cluster;
  const cancelRemoval = removeOnExit(cluster.folder);
  const samples: FaultSample[] = [];
  let hasPassed = false;
  try {
    await cluster.start();
    for (const fault of options.faults) {
      for (const result of await runFault(fault, { machines, members, driverProgram }, options)) {
        const sample = { round, server: server.label, fault: fault.name, ...result };
        samples.push(sample);
        judge(verdicts, sample, options);
      }
    }
    const agreement = await hashAgreement(members);
    verdicts.check(agreement.isEqual, `HashKV is equal everywhere ${hashText(agreement)}`);
    hasPassed = !verdicts.hasFailed;
    return samples;
  } finally {
    cancelRemoval();
    await machines.repair();
    await cluster.destroy(options.keepsLogs || !hasPassed);
  }
}

function judge(verdicts: Verdicts, sample: FaultSample, { isVerbose }: Options): void {
  const { fault, client, violations, failures } = sample;
  verdicts.check(
    violations.length === 0,
    `${fault}, ${client}: ${String(violations.length)} wrong writes, reads or watches (${figuresLine(sample)})`,
  );
  for (const violation of violations.slice(0, MAX_PRINTED_VIOLATIONS)) verdicts.report(violation);
  if (isVerbose) for (const [failure, count] of Object.entries(failures)) verdicts.report(`${count} × ${failure}`);
}

function describeWorkload({ rounds, seconds }: Options): Setup {
  return [
    [
      "Load of each kind of client",
      `${CALLS_PER_SECOND / 2} puts and ${CALLS_PER_SECOND / 2} linearizable gets per second with a deadline of ` +
        `${CALL_TIMEOUT_MS / 1000} s, and ${HOLDERS} clients with a watch and a lease of ${LEASE_TTL_SECONDS} s`,
    ],
    ["Method", `A lasting fault takes ${seconds} s; ${rounds === 1 ? "one round" : `medians of ${rounds} rounds`}`],
    ["Disk", "ext4 on a loop device for each member"],
  ];
}
