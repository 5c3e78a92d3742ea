import type { StepResult } from "../shared/comparison.ts";
import { DriverSession } from "../shared/driver-session.ts";
import { driverFor, type DriverFlags, type Figures } from "../shared/driver.ts";
import { measureThreads, type MeasuredServer } from "./measure-threads.ts";

/** One running member under mutual TLS. */
export interface Testbed extends MeasuredServer {
  readonly program: string;
  readonly tlsFlags: DriverFlags;
  readonly seconds: number;
}

/** The measurements that share a new member. */
export interface CoresCase {
  /** The value of --case. */
  readonly name: string;
  readonly title: string;
  readonly run: (testbed: Testbed) => Promise<readonly StepResult[]>;
}

export const GETS = "gets, 100 clients";
export const UPDATES = "Kubernetes updates with three watchers, 100 clients";
export const LISTS = "lists of 500 values of 6 KB, 4 clients";
export const EVENTS = "events for 150 watchers on their own connections, 4 puts a second";

const STORE = { keys: 10_000, valueBytes: 1024 };
const LISTED = { keys: 500, valueBytes: 6000 };
const WATCHERS = 150;
const PUTS_PER_SECOND = 4;
/** At the measured rate, V8 would need minutes to optimize the code. */
const WARM_UP_PUTS_PER_SECOND = 40;
const CONNECTIONS = 1000;
/** The runs of a load before the measured one. V8 needs about ten seconds of it to optimize the code. */
const WARM_UP_RUNS = 3;

export const CASES: readonly CoresCase[] = [
  { name: "calls", title: "gets and updates of 10,000 keys of 1 KiB, from 100 clients and from one", run: runCalls },
  { name: "lists", title: LISTS, run: runLists },
  { name: "events", title: EVENTS, run: runEvents },
  { name: "connections", title: "new connections, each with one read", run: runConnections },
];

async function runCalls(testbed: Testbed): Promise<readonly StepResult[]> {
  const load = await filledStore(testbed, STORE);
  const results = [
    { step: GETS, figures: await measureWarm(testbed, () => load("get", 100)) },
    { step: UPDATES, figures: await measureWarm(testbed, () => load("update-with-watchers", 100)) },
  ];
  for (const step of ["get", "update"]) {
    const { meanMs = Number.NaN } = await load(step, 1);
    results.push({ step: `${step}s, one client`, figures: { latencyMs: meanMs } });
  }
  return results;
}

async function runLists(testbed: Testbed): Promise<readonly StepResult[]> {
  const load = await filledStore(testbed, LISTED);
  return [{ step: LISTS, figures: await measureWarm(testbed, () => load("list-all", 4)) }];
}

async function runEvents(testbed: Testbed): Promise<readonly StepResult[]> {
  await using driver = startSession(testbed, "fan-out", { clients: WATCHERS, "value-bytes": STORE.valueBytes });
  await driver.run(`put ${String(WARM_UP_PUTS_PER_SECOND)} ${String(testbed.seconds)}`);
  // The load is light, and the kernel counts CPU time in steps of 10 ms.
  const command = `put ${String(PUTS_PER_SECOND)} ${String(2 * testbed.seconds)}`;
  return [{ step: EVENTS, figures: await measureThreads(testbed, () => driver.run(command)) }];
}

async function runConnections(testbed: Testbed): Promise<readonly StepResult[]> {
  await using driver = startSession(testbed, "idle-connections", { keys: CONNECTIONS, clients: 16 });
  const figures = await measureWarm(testbed, async () => {
    const startMs = performance.now();
    await driver.run("open");
    return { operations: CONNECTIONS, perSecond: (1000 * CONNECTIONS) / (performance.now() - startMs) };
  });
  return [{ step: "new connections", figures }];
}

async function filledStore(
  { member, program, tlsFlags, seconds }: Testbed,
  size: typeof STORE,
): Promise<(step: string, clients: number) => Promise<Figures>> {
  const driver = driverFor(program, { ...size, seconds }, { flags: tlsFlags });
  await driver(member.clientUrl, "fill", 4);
  return (step, clients) => driver(member.clientUrl, step, clients);
}

function startSession({ member, program, tlsFlags }: Testbed, step: string, flags: DriverFlags): DriverSession {
  return new DriverSession(program, step, { endpoint: member.clientUrl, ...tlsFlags, ...flags });
}

async function measureWarm(server: MeasuredServer, load: () => Promise<Figures>): Promise<Figures> {
  for (let run = 0; run < WARM_UP_RUNS; run++) await load();
  return measureThreads(server, load);
}
