import { finishScenario } from "../harness/tls-takeover.ts";

export const scenario = finishScenario("two CAs, which restrict their peers' common name", {
  hasTwoCAs: true,
  flags: ["--peer-cert-allowed-cn=etcd"],
});
