import { kubectl } from "#/tools/kubernetes/cluster.ts";
import type { OperatorDeployment } from "./operator-deployment.ts";

const LOG_LINES = 40;

/** Collects the objects, conditions, events and operator log that help to explain why a scenario failed. */
export async function collectDiagnostics(namespace: string, operator: OperatorDeployment): Promise<string> {
  const sections: readonly (readonly [title: string, text: Promise<string>])[] = [
    [
      "clusters",
      kubectlOutput(
        namespace,
        "get",
        "etcdclusters",
        "--output=jsonpath={range .items[*]}{.metadata.name}: {.spec}{'\\n'}{range .status.conditions[*]}  {.type}={.status} {.reason}: {.message}{'\\n'}{end}  operation: {.status.operation}{'\\n'}{range .status.members[*]}  {.name} {.id} {.role} {.phase} healthy={.healthy} {.message}{'\\n'}{end}{end}",
      ),
    ],
    [
      "objects",
      kubectlOutput(
        namespace,
        "get",
        "pods,persistentvolumeclaims,jobs,etcdbackups,etcdrestores,etcdbackupschedules,etcdusers",
        "--output=wide",
      ),
    ],
    ["events", kubectlOutput(namespace, "get", "events", "--sort-by=.metadata.creationTimestamp")],
    ["operator", operator.logTail(LOG_LINES)],
  ];
  const renderedSections = await Promise.all(
    sections.map(async ([title, text]) => `--- ${title}\n${indent(await text)}`),
  );
  return renderedSections.join("\n");
}

function kubectlOutput(namespace: string, ...args: readonly string[]): Promise<string> {
  return kubectl(`--namespace=${namespace}`, ...args).catch(String);
}

function indent(text: string): string {
  return text
    .trimEnd()
    .split("\n")
    .map((line) => `    ${line}`)
    .join("\n");
}
