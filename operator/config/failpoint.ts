import { setTimeout as sleep } from "node:timers/promises";
import { ConfigError } from "./config.ts";
import { FAILPOINTS, type FailpointName } from "./failpoints.ts";

/** The action that an armed failpoint performs. */
export type FailpointAction =
  { readonly kind: "exit" } | { readonly kind: "error" } | { readonly kind: "pause"; readonly ms: number };

/** The error that a failpoint throws if its action is `error`. */
export class FailpointError extends Error {
  override readonly name = "FailpointError";
}

/** The exit code that a shell reports for a process that was killed by SIGKILL. */
const EXIT_BY_SIGKILL = 137;

/**
 * The handler for failpoints. It is undefined unless a test has set one, so a failpoint normally costs one comparison.
 */
let handler: ((name: FailpointName) => Promise<void> | undefined) | undefined;

/**
 * Marks a point between two steps, as in `await failpoint("after-add-learner")`. It does nothing unless
 * KVORUM_FAILPOINTS named it at startup or a test has set a listener.
 */
export function failpoint(name: FailpointName): Promise<void> | undefined {
  return handler?.(name);
}

/** Marks the point after a cluster's step, if there is one of its name: `after-add-learner` follows AddLearner. */
export function failpointAfter(step: string): Promise<void> | undefined {
  const name = `after${step.replaceAll(/[A-Z]/g, "-$&").toLowerCase()}`;
  return isFailpoint(name) ? failpoint(name) : undefined;
}

/**
 * Arms the failpoints in the value of KVORUM_FAILPOINTS for the whole process. An undefined or empty value disarms all
 * of them.
 */
export function armFailpoints(text: string | undefined): void {
  if (text === undefined || text.trim() === "") return setFailpointListener(undefined);
  const points = parseFailpoints(text);
  handler = (name) => runAction(name, points.get(name));
}

/**
 * Replaces the armed failpoints with a listener that is called at every failpoint. An error from the listener is thrown
 * at the failpoint.
 */
export function setFailpointListener(listener: ((name: FailpointName) => void) | undefined): void {
  handler =
    listener &&
    ((name) => {
      listener(name);
      return undefined;
    });
}

/** Parses `name[:exit|:error|:pause=MS],…`. The default action is `exit`, which is equivalent to kill -9. */
export function parseFailpoints(text: string): ReadonlyMap<FailpointName, FailpointAction> {
  const points = new Map<FailpointName, FailpointAction>();
  for (const part of text.split(",")) {
    const [name = "", action = "exit"] = part.trim().split(":");
    if (!isFailpoint(name)) {
      throw new ConfigError(`KVORUM_FAILPOINTS: unknown failpoint "${name}": see "kvorum-operator failpoints"`);
    }
    points.set(name, parseAction(name, action));
  }
  return points;
}

function parseAction(name: string, text: string): FailpointAction {
  if (text === "exit" || text === "error") return { kind: text };
  const ms = /^pause=(\d+)$/.exec(text)?.[1];
  if (ms !== undefined) return { kind: "pause", ms: Number(ms) };
  throw new ConfigError(
    `KVORUM_FAILPOINTS: the action of ${name} must be exit, error or pause=MILLISECONDS, not "${text}"`,
  );
}

function isFailpoint(name: string): name is FailpointName {
  return Object.hasOwn(FAILPOINTS, name);
}

async function runAction(name: FailpointName, action: FailpointAction | undefined): Promise<void> {
  if (!action) return;
  process.stderr.write(`failpoint ${name}: ${action.kind}\n`);
  switch (action.kind) {
    case "exit":
      process.kill(process.pid, "SIGKILL");
      // The first process of a container cannot kill itself, so exit as if it had been killed, without any cleanup.
      process.removeAllListeners("exit");
      process.exit(EXIT_BY_SIGKILL);
    case "error":
      throw new FailpointError(`failpoint ${name}: ${FAILPOINTS[name]}`);
    case "pause":
      await sleep(action.ms);
  }
}
