import { createServer } from "node:net";

const PORTS_PER_WORKER = 5000;
/**
 * The index of this vitest worker. Each of the two workers has its own port range, because an allocated port looks free
 * while its server is starting or down.
 */
const WORKER = Number(process.env["VITEST_POOL_ID"] ?? 0) % 2;
/** The range lies below the kernel's ephemeral ports and above the ports that etcd's own test suites use. */
const FIRST_PORT = 21_000 + WORKER * PORTS_PER_WORKER;
const LAST_PORT = FIRST_PORT + PORTS_PER_WORKER - 1;

const allocatedPorts = new Set<number>();

/** Returns loopback ports that are not in use and that this process has not allocated before. */
export async function freePorts(count: number): Promise<readonly number[]> {
  const ports: number[] = [];
  // Start at a random port, so that two harnesses on one machine rarely try the same one.
  let port = FIRST_PORT + Math.floor(Math.random() * (LAST_PORT - FIRST_PORT));
  for (let tries = 0; ports.length < count; tries++) {
    if (tries > LAST_PORT - FIRST_PORT) throw new Error(`no ${String(count)} free ports`);
    port = port >= LAST_PORT ? FIRST_PORT : port + 1;
    if (allocatedPorts.has(port)) continue;
    // Reserve the port before the probe, or a concurrent test could take it meanwhile.
    allocatedPorts.add(port);
    if (await isFree(port)) ports.push(port);
    else allocatedPorts.delete(port);
  }
  return ports;
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once("error", () => resolve(false));
    server.listen(port, "127.0.0.1", () => server.close(() => resolve(true)));
  });
}
