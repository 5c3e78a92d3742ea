import { setFlagsFromString } from "node:v8";

/** The flags that a later V8 has removed, each with the last Node that is known to have it. */
export const LAST_NODE_WITH_FLAG = {
  "allocation-site-pretenuring": 26,
  "external-memory-accounted-in-global-limit": 26,
} as const;

/** Switches one of those flags if this Node has it. V8 has no way to ask, and prints an error for an unknown flag. */
export function switchRemovedFlag(name: keyof typeof LAST_NODE_WITH_FLAG, isOn: boolean): void {
  if (Number.parseInt(process.versions.node, 10) <= LAST_NODE_WITH_FLAG[name])
    setFlagsFromString(`--${isOn ? "" : "no-"}${name}`);
}
