import { join } from "node:path";
import { SILENCE_FLAG } from "#/test/support/network/gateway-process.ts";
import { CALLS_PER_SECOND, HOLDERS } from "./workload.ts";

/** One way in which an application reaches the cluster. It is one table of the report. */
export interface ClientKind {
  readonly name: "go" | "others" | "balanced" | "gateway" | "node";
  readonly title: string;
  /** Whether the clients' only endpoint is Kvorum's gateway, on either server. */
  readonly hasGateway?: true;
  /** Returns the command of a program that prints a history. The failing member is the first of the endpoints. */
  readonly command: (driverProgram: string, prefix: string, endpoints: readonly string[]) => readonly string[];
}

export const CLIENT_KINDS: readonly ClientKind[] = [
  { name: "go", title: "etcd's Go client with all three endpoints", command: goClients("history") },
  {
    name: "others",
    title: "etcd's Go client with only the two other members",
    command: (driverProgram, prefix, endpoints) => goClients("history")(driverProgram, prefix, endpoints.slice(1)),
  },
  {
    name: "balanced",
    title: "etcd's Go client behind a load balancer that checks /readyz every 2 s",
    command: goClients("balanced-history"),
  },
  {
    name: "gateway",
    title: `etcd's Go client behind Kvorum's gateway with ${SILENCE_FLAG}`,
    hasGateway: true,
    command: goClients("history"),
  },
  {
    name: "node",
    title: "Kvorum's Node client with all three endpoints",
    command: (_driverProgram, prefix, endpoints) => [
      process.execPath,
      "--no-warnings",
      join(import.meta.dirname, "node-clients.ts"),
      prefix,
      ...endpoints,
    ],
  },
];

function goClients(step: string): ClientKind["command"] {
  return (driverProgram, prefix, endpoints) => [
    driverProgram,
    `-endpoint=${endpoints.join(",")}`,
    `-prefix=${prefix}`,
    `-rate=${String(CALLS_PER_SECOND)}`,
    `-clients=${String(HOLDERS)}`,
    step,
  ];
}
