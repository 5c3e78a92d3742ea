import { Option } from "commander";
import { needsOperator, unprovokedSymptoms } from "#/test/support/docs/troubleshooting-page.ts";
import { withCleanups } from "#/test/support/harness/lifetime.ts";
import { serverOption, suiteCommand } from "#/test/support/harness/suite-command.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { provokeAccessErrors, provokeConnectionErrors } from "./access-errors.ts";
import { provokeBootstrapErrors, provokeElections, provokeQuorumErrors } from "./cluster-errors.ts";
import { Reader } from "./reader.ts";
import { provokeRequestErrors, provokeSlowDisk } from "./request-errors.ts";

const PARTS = {
  connections: provokeConnectionErrors,
  access: provokeAccessErrors,
  requests: provokeRequestErrors,
  disk: provokeSlowDisk,
  elections: provokeElections,
  quorum: provokeQuorumErrors,
  bootstrap: provokeBootstrapErrors,
};

const { server, only } = suiteCommand(
  "troubleshooting",
  `Provokes the errors of docs/troubleshooting.md on real members. It checks that a user sees each heading's text, and
that the entry's commands, run as written, show the cause. The scenario "symptoms" covers the commands that need the operator.`,
)
  .addOption(serverOption())
  .addOption(new Option("--only <part>", "only this part").choices(Object.keys(PARTS)))
  .parse()
  .opts();

const verdicts = new Verdicts();
await verdicts.conclude(async () => {
  const reader = new Reader(serverBinary(server), verdicts);
  for (const [name, provoke] of Object.entries(PARTS))
    if (only === undefined || only === name) await withCleanups(() => provoke(reader));
  if (only !== undefined) return;
  const missing = unprovokedSymptoms(reader.provoked, (command) => !needsOperator(command));
  verdicts.check(missing.length === 0, ["every entry was provoked", ...missing].join("; "));
});
