import { runSteps } from "./steps.ts";

/** `npm run verify`: everything in its long form, with figures. Takes hours. */
await runSteps([
  { name: "npm test", command: ["npm", "test", "--silent"] },
  { name: "cluster simulation", command: ["node", "tools/sim.ts", "--seeds", "2000"] },
  { name: "robustness, three rounds", command: ["node", "tools/robustness.ts", "--rounds", "3"] },
  { name: "crash, 200 kills", command: ["node", "test/integration/crash.ts", "--kills", "200"] },
  { name: "members that stand still", command: ["node", "test/integration/standstills.ts"] },
  { name: "membership under load", command: ["node", "test/integration/membership.ts"] },
  { name: "catch-up, a million keys", command: ["node", "test/integration/catch-up.ts", "--keys", "1000000"] },
  { name: "restarts behind proxies", command: ["node", "test/integration/restart-loop.ts"] },
  { name: "event loop", command: ["node", "test/integration/event-loop.ts"] },
  { name: "etcd's suite e2e", command: ["node", "tools/conformance.ts", "--suite", "e2e"] },
  { name: "etcd 3.7's suite common", command: ["node", "tools/conformance.ts", "--suite", "common-3.7"] },
  { name: "clients of other languages", command: ["node", "test/conformance/clients/run.ts"] },
  { name: "etcd's alerts and dashboards", command: ["node", "test/integration/mixin.ts"] },
  { name: "malformed input", command: ["node", "test/integration/fuzz.ts"] },
  {
    name: "hang-ups after every byte",
    command: ["env", "KVORUM_HANG_UPS=all", "vitest", "run", "--config", "vitest.conformance.config.ts", "hang-ups"],
  },
  {
    name: "one history beside real etcd",
    command: ["env", "KVORUM_HISTORY=all", "vitest", "run", "--config", "vitest.conformance.config.ts", "same-history"],
  },
  {
    name: "the client's examples against etcd",
    command: [
      "env",
      "KVORUM_EXAMPLES=all",
      "vitest",
      "run",
      "--config",
      "vitest.conformance.config.ts",
      "client-package",
    ],
  },
  {
    name: "conformance with threads for connections",
    command: [
      "env",
      "KVORUM_TEST_FLAGS=--connection-threads=2",
      "vitest",
      "run",
      "--config",
      "vitest.conformance.config.ts",
    ],
  },
  { name: "dear requests", command: ["node", "test/integration/cost.ts"] },
  { name: "a Kubernetes control plane, 20 minutes", command: ["node", "test/integration/control-plane.ts"] },
  { name: "backups and restores", command: ["node", "test/integration/backup.ts"] },
  {
    name: "the plan, explored",
    command: ["node", "test/simulation/operator/explore.ts", "--members", "3", "--faults", "2"],
  },
  {
    name: "the plan, at random",
    command: ["node", "test/simulation/operator/explore.ts", "--members", "5", "--faults", "2", "--courses", "50000"],
  },
  { name: "the idle operator", command: ["node", "test/integration/operator-idle.ts"] },
  { name: "end to end, all", command: ["node", "test/e2e/run.ts", "--all"] },
  { name: "end to end, all without TLS", command: ["node", "test/e2e/run.ts", "--all", "--plain"] },
  { name: "a full disk", command: ["node", "test/integration/full-disk.ts"] },
  { name: "bench", command: ["node", "test/bench/bench.ts"] },
]);
