import { stringify } from "yaml";
import { DemoError } from "./demo-error.ts";
import { runCommand, type Program } from "./shell.ts";

const LABEL = "kvorum.io/demo";

/** Returns the manifest of a namespace that the demo owns. */
export function demoNamespace(name: string): string {
  const labels = { [LABEL]: "true", "pod-security.kubernetes.io/enforce": "restricted" };
  return stringify({ apiVersion: "v1", kind: "Namespace", metadata: { name, labels } });
}

/**
 * Throws if one of the namespaces exists and the demo did not create it, because `--down` deletes the namespaces with
 * all their contents.
 */
export async function requireOwnNamespaces(kubectl: Program, names: readonly string[]): Promise<void> {
  const listed = await runCommand(kubectl, ["get", "namespaces", `--selector=!${LABEL}`, "--output=name"], {
    show: "never",
  });
  const foreign = names.find((name) => listed.split("\n").includes(`namespace/${name}`));
  if (foreign === undefined) return;
  throw new DemoError(
    `the namespace ${foreign} exists, and the demo did not create it. Choose another --namespace or --context. ` +
      `To let the demo change and delete it, give it the label ${LABEL}=true.`,
  );
}
