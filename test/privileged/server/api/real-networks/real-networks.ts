import { Option } from "commander";
import { serverOption, suiteCommand } from "#/test/support/harness/suite-command.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { checkDockerStop } from "./docker-stop.ts";
import { checkFirewall } from "./firewall.ts";
import { checkHaproxyUploads } from "./haproxy-uploads.ts";
import { ENVOY, HAPROXY, NGINX } from "./load-balancers.ts";
import { checkRollingRestart } from "./rolling-restart.ts";

const PARTS = {
  firewall: checkFirewall,
  "docker-stop": checkDockerStop,
  haproxy: (verdicts, kvorum) => checkRollingRestart(verdicts, kvorum, HAPROXY),
  "haproxy-uploads": checkHaproxyUploads,
  nginx: (verdicts, kvorum) => checkRollingRestart(verdicts, kvorum, NGINX),
  envoy: (verdicts, kvorum) => checkRollingRestart(verdicts, kvorum, ENVOY),
};

const { only, server } = suiteCommand(
  "real-networks",
  `Runs Go and JSON clients through a firewall that forgets quiet flows, and through HAProxy, nginx and Envoy during a rolling
restart, beside etcd 3.7. It also sends large puts through HAProxy, and kills a stopping member after 10 s, as Docker does.
The firewall needs root and iptables.`,
)
  .addOption(new Option("--only <part...>", "only these parts").choices(Object.keys(PARTS)))
  .addOption(serverOption())
  .parse()
  .opts();

const verdicts = new Verdicts();
await verdicts.conclude(async () => {
  for (const name of only ?? Object.keys(PARTS))
    await verdicts.part(name, (part) => PARTS[name](part, serverBinary(server)));
});
