import { afterEach, beforeEach, expect, test } from "vitest";
import { findCondition } from "#/operator/types/condition.ts";
import { Simulation } from "./simulation.ts";
import { createFirstSite, createSite, partnerOf, waitForRoles } from "./two-sites.ts";

let simulation;
beforeEach(async () => {
  simulation = await Simulation.start();
});
afterEach(() => simulation.stop());

const hostsOf = (pod) =>
  simulation.objects.get("pods", pod).spec.containers[0].env.find(({ name }) => name === "KVORUM_PEER_HOSTS")?.value;
const addressOf = (pod) => simulation.objects.get("pods", pod).status.podIP;

test("an existing cluster gets a standby that uses spec.partner.hosts, and keeps its peer URL and its certificate", async () => {
  await createFirstSite(simulation, { replicas: 1 });
  const [raft] = simulation.members.rafts.values();
  const identity = () => [raft.members[0].peerUrl, simulation.readSecret("x-kvorum-member-0")["tls.crt"]];
  const before = identity();
  simulation.objects.patch("clusters", "x", { spec: { partner: partnerOf("x") } });
  await simulation.settle();
  expect(hostsOf("x-0")).toBeUndefined();
  createSite(simulation, "y", { replicas: 1, partner: { ...partnerOf("y"), hosts: ["wrong.example.test"] } });
  await simulation.runUntil("y reports the wrong host", () =>
    findCondition(simulation.cluster("y").status?.conditions, "Ready")?.message.includes("wrong.example.test"),
  );
  simulation.objects.patch("clusters", "y", { spec: { partner: { hosts: [addressOf("x-0")] } } });
  await waitForRoles(simulation, "Primary,Standby");
  expect(hostsOf("y-0")).toBe(`x-0.x-peers.ns.svc=${addressOf("x-0")}`);
  simulation.objects.patch("clusters", "x", { spec: { partner: { hosts: [addressOf("y-0"), "lb.example.test"] } } });
  const expected = `y-0.y-peers.ns.svc=${addressOf("y-0")},y-1.y-peers.ns.svc=lb.example.test`;
  await simulation.runUntil(
    "x-0 has the hosts",
    () => simulation.objects.find("pods", "x-0") && hostsOf("x-0") === expected,
  );
  expect(identity()).toEqual(before);
});
