import { DemoError } from "./demo-error.ts";

/** Where a throwaway Kubernetes runs: in Docker by kind, or right on this machine. */
export type Host = "kind" | "machine";

/** What the choice depends on. */
export interface Circumstances {
  /** The value of `--on`. */
  readonly wanted: string | undefined;
  /** Why kind cannot be used, if it cannot. */
  readonly kindObstacle: string | undefined;
  readonly isRootOnLinux: boolean;
  readonly isTerminal: boolean;
}

/** kind comes first, since it needs no root and installs nothing. Where both would do, a person at a terminal is asked. */
export function chooseHost({ wanted, kindObstacle, isRootOnLinux, isTerminal }: Circumstances): Host | "ask" {
  const named = namedHost(wanted);
  if (named === "kind" && kindObstacle !== undefined) throw new DemoError(`--on kind: ${kindObstacle}`);
  if (named === "machine" && !isRootOnLinux) throw new DemoError("--on machine needs Linux and root");
  if (named !== undefined) return named;
  if (kindObstacle === undefined) return isRootOnLinux && isTerminal ? "ask" : "kind";
  if (isRootOnLinux) return "machine";
  throw new DemoError(
    `to start a Kubernetes the demo needs Docker and kind (${kindObstacle}), or Linux and root. ` +
      "Or name one of your own with --context NAME.",
  );
}

/** The host that `--on` names. */
export function namedHost(wanted: string | undefined): Host | undefined {
  if (wanted === undefined || wanted === "kind" || wanted === "machine") return wanted;
  throw new DemoError(`--on takes kind or machine, not ${wanted}`);
}
