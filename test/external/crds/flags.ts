import { OPTION_GROUPS } from "#/server/process/config/flags/options.ts";
import type { BareApiServer } from "#/test/support/kubernetes/bare-api-server.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { cluster } from "./manifests.ts";

const FLAG_NAMES = ["config-file", ...OPTION_GROUPS.flatMap(({ options }) => options.map(({ name }) => name))];
const OPERATOR_MANAGED =
  /^(name$|.*-dir$|config-file$|initial-(cluster|adv)|listen-|advertise-|discovery|force-|unsafe-)/;
const TLS = /(cert|tls|-ca-|key-file|crl)/;
const TUNING_FLAGS = ["max-txn-ops", "max-request-bytes", "log-level", "metrics", "compaction-batch-limit", "cors"];

/** Checks which of the server's flags the API server accepts in `spec.server.extraArgs`. */
export function checkExtraArgs(server: BareApiServer, verdicts: Verdicts): void {
  const reserved = FLAG_NAMES.filter((name) => OPERATOR_MANAGED.test(name) || TLS.test(name));
  const items = [...reserved, ...TUNING_FLAGS].map((name, index) =>
    cluster({ server: { extraArgs: [{ name, value: "1" }] } }, `flag-${String(index)}`),
  );
  const list = JSON.stringify({ apiVersion: "v1", kind: "List", items });
  const { text } = server.kubectl(["create", "--dry-run=server", "-f", "-"], list);
  const unguarded = reserved.filter((name) => !text.includes(`--${name} is managed by the operator`));
  verdicts.check(
    reserved.length > 35 && unguarded.length === 0,
    `extraArgs refuses the ${String(reserved.length)} flags of identity, addresses, safety and TLS ${unguarded.join(" ")}`,
  );
  const refused = TUNING_FLAGS.filter(
    (_name, index) => !text.includes(`/flag-${String(reserved.length + index)} created`),
  );
  verdicts.check(refused.length === 0, `extraArgs accepts flags that tune the server ${refused.join(" ")}`);
}
