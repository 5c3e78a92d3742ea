import { totalmem } from "node:os";
import type { ClusterMember } from "../../support/members/cluster.ts";
import { MemoryCgroup } from "../../support/processes/memory-cgroup.ts";
import type { StepResult } from "../shared/comparison.ts";
import { startCluster, type Contender } from "../shared/contender.ts";
import { deviceBytes, withDeviceTraffic } from "../shared/device.ts";
import { quotaBytes } from "../shared/disk.ts";
import { driverFor, type Driver, type Figures, type Workload } from "../shared/driver.ts";
import { checkKeyCount, measureDisk, measureMemory, measureRestart, sequence } from "../shared/measurements.ts";
import { settle } from "../shared/settle.ts";
import { supervise } from "../shared/supervise.ts";
import { FILL } from "./layout.ts";
import type { Options } from "./options.ts";

const FILL_CLIENTS = 8;

/** Fills a fresh member, restarts it under the memory limit with an empty page cache, measures it, and removes it. */
export async function* runServer(
  options: Options,
  server: Contender,
  driverProgram: string,
): AsyncGenerator<StepResult> {
  await using cleanUp = new AsyncDisposableStack();
  // Until the restart, the limit is the machine's whole memory.
  const cgroup = cleanUp.use(new MemoryCgroup(Math.ceil(totalmem() / 1024 ** 2)));
  const layout = { size: 1, quotaBytes: quotaBytes(options), wrapper: cgroup.wrapper };
  const member = (await startCluster(server, layout, cleanUp)).member(0);
  const { signal } = cleanUp.adopt(new AbortController(), (controller) => controller.abort());
  const driver = driverFor(driverProgram, options, { flags: { folder: member.dataDir }, signal });

  yield { step: FILL, figures: await fillAndStop(server, member, driver, options) };
  await driver("", "evict", 0);
  cgroup.setLimit(options.memoryLimitMib);
  for (const { step, run } of [{ step: "restart", run: sequence(measureColdStart, measureMemory) }, ...options.reads]) {
    yield { step, figures: await supervise(`${step}, ${server.label}`, [member], () => run(member, driver)) };
  }
  await supervise(`key count, ${server.label}`, [member], () => checkKeyCount(member, driver));
}

function measureColdStart(member: ClusterMember, driver: Driver): Promise<Figures> {
  return withDeviceTraffic(() => measureRestart(member, driver));
}

/** The rate covers the requests alone. The written bytes also cover the work that the member does afterwards. */
async function fillAndStop(
  server: Contender,
  member: ClusterMember,
  driver: Driver,
  { keys, valueBytes }: Workload,
): Promise<Figures> {
  await driver("", "flush", 0);
  const before = deviceBytes().written;
  const { operations = Number.NaN, perSecond = Number.NaN } = await supervise(
    `${FILL}, ${server.label}`,
    [member],
    async () => {
      const figures = await driver(member.clientUrl, "fill", FILL_CLIENTS);
      await settle([member]);
      return figures;
    },
  );
  await member.stop();
  await driver("", "flush", 0);
  return {
    megabytesPerSecond: (keys * valueBytes) / 1e6 / (operations / perSecond),
    writtenPerByte: (deviceBytes().written - before) / (keys * valueBytes),
    ...(await measureDisk(member)),
  };
}
