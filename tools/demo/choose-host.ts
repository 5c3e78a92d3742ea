import { DemoError } from "./demo-error.ts";

/** Where a throwaway Kubernetes runs: in Docker by kind, or right on this machine. */
export type Host = "kind" | "machine";

/** What the choice depends on. */
export interface HostChoiceInputs {
  /** The value of `--on`. */
  readonly requested: string | undefined;
  /** Why kind cannot be used, if it cannot. */
  readonly kindUnavailableReason: string | undefined;
  readonly isRootOnLinux: boolean;
  readonly isTerminal: boolean;
}

/** kind comes first, since it needs no root and installs nothing. Where both would do, a person at a terminal is asked. */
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

/** The host that `--on` names. */
export function parseHost(value: string | undefined): Host | undefined {
  if (value === undefined || value === "kind" || value === "machine") return value;
  throw new DemoError(`--on takes kind or machine, not ${value}`);
}
