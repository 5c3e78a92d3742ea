import { pollUntil } from "../kubernetes/poll-until.ts";
import { runCommand, type Program } from "./shell.ts";

const TIMEOUT_MS = 5 * 60_000;

/** Waits until an object exists. `kubectl wait` fails at once for a missing one, and has `--for=create` only from 1.31 on. */
export async function waitForObject(kubectl: Program, namespace: string, object: string): Promise<void> {
  const args = ["get", object, `--namespace=${namespace}`, "--ignore-not-found", "--output=name"];
  await pollUntil(
    `${object} exists`,
    TIMEOUT_MS,
    async () => (await runCommand(kubectl, args, { show: "never" })).trim() !== "" || undefined,
  );
}
