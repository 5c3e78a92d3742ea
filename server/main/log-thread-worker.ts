import { workerData } from "node:worker_threads";
import { LogTallies } from "../consensus/log-tallies.ts";
import { measuredDisk } from "../host/disk/measured-disk.ts";
import { nodeClock } from "../host/node-clock.ts";
import { nodeDisk } from "../host/disk/node-disk.ts";
import { diskWithReserve } from "../host/disk/reserved-space.ts";
import { unsyncedDisk } from "../host/disk/unsynced-disk.ts";
import { threadMetrics } from "../observability/prometheus-metrics.ts";
import type { Log } from "../ports/log.ts";
import { DistantState } from "../threads/distant-state.ts";
import { Link } from "../threads/link.ts";
import { unpackEntries } from "../threads/packed.ts";
import { SharedBoard } from "../threads/shared-board.ts";
import { Wal } from "../wal/wal.ts";
import { PeerServer } from "./listeners/peer-server.ts";
import { enterThread } from "./member-thread.ts";
import { portChannel } from "./port-channel.ts";
import type { OpenedLog, ProcessCalls, ThreadCalls, ThreadSetup } from "./thread-calls.ts";

/** The thread of the log: it does nothing but what `main/log-thread` tells it. */
const { port, config, tls, clockZeroMs } = workerData as ThreadSetup;

const offsetMs = clockZeroMs + Number(process.hrtime.bigint()) / 1e6 - nodeClock.monotonicMs();
/** Moments of both threads can be compared. */
const clock = { ...nodeClock, monotonicMs: () => nodeClock.monotonicMs() + offsetMs };

const { logger, onFatal, guard } = enterThread(config.logLevel);
const metrics = threadMetrics();
const host = new PeerServer({ config, tls, logger, guard, metrics, clock, onFatal });

const calls: ThreadCalls = {
  listen: () => host.listen(),
  callers: () => host.callers(),
  serve: () => {
    host.serve((request) => link.ask("answer", request));
  },
  open: (log) => {
    open(log).catch(onFatal);
  },
  metrics: () => metrics.text(),
  stop: () => {
    host.stop();
  },
};
const link = new Link<ThreadCalls, ProcessCalls>(portChannel(port), clock, calls, onFatal);

async function open({ start, entries, wal: handover, settings, port: statePort, ...shared }: OpenedLog): Promise<void> {
  const tallies = new LogTallies(shared.tallies);
  const spared = diskWithReserve(config.unsafeNoFsync ? unsyncedDisk(nodeDisk) : nodeDisk, {
    release: () => link.ask("releaseSpare"),
  });
  const wal = await Wal.takeOver(measuredDisk(spared, handover.folder, tallies), handover);
  const openLog = await host.prepare(settings);
  const client = new DistantState({
    clock,
    channel: portChannel(statePort),
    board: new SharedBoard(shared.board),
    log: () => log,
    onFailure: onFatal,
  });
  const recovered = { ...start.recovered, entries: unpackEntries(entries) };
  const log: Log = openLog({ ...start, recovered }, { wal, tallies, client });
}
