import { DemoError } from "./demo-error.ts";

/** The place where a throwaway Kubernetes runs: in Docker with kind, or directly on this machine. */
export type Host = "kind" | "machine";

/** The options and the properties of the environment that determine the choice of host. */
export interface HostChoiceInputs {
  /** The value of `--on`. */
  readonly requested: string | undefined;
  /** The reason why kind cannot be used, or undefined if it can. */
  readonly kindUnavailableReason: string | undefined;
  readonly isRootOnLinux: boolean;
  readonly isTerminal: boolean;
}

/**
 * Chooses the host. kind is preferred, because it needs no root and installs nothing. Returns "ask" if both hosts would
 * work and the demo runs in a terminal.
 */
export function chooseHost({
  requested,
  kindUnavailableReason,
  isRootOnLinux,
  isTerminal,
}: HostChoiceInputs): Host | "ask" {
  const requestedHost = parseHost(requested);
  if (requestedHost === "kind" && kindUnavailableReason !== undefined)
    throw new DemoError(`--on kind: ${kindUnavailableReason}`);
  if (requestedHost === "machine" && !isRootOnLinux) throw new DemoError("--on machine needs Linux and root");
  if (requestedHost !== undefined) return requestedHost;
  if (kindUnavailableReason === undefined) return isRootOnLinux && isTerminal ? "ask" : "kind";
  if (isRootOnLinux) return "machine";
  throw new DemoError(
    `to start a Kubernetes the demo needs Docker and kind (${kindUnavailableReason}), or Linux and root. ` +
      "Or name one of your own with --context NAME.",
  );
}

/** Validates the value of `--on` and returns it as a host. */
export function parseHost(value: string | undefined): Host | undefined {
  if (value === undefined || value === "kind" || value === "machine") return value;
  throw new DemoError(`--on takes kind or machine, not ${value}`);
}
