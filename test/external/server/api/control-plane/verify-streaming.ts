import { KUBERNETES_MINOR } from "#/tools/kubernetes/binaries.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import type { KubeApi } from "./kube-api.ts";
import { matchingLines } from "./log-counts.ts";
import { metricSum, metricValues } from "./metric-values.ts";

/** Checks that the API server reads through KV/RangeStream. A fallback to paginated reads would cause no error. */
export async function verifyStreaming(verdicts: Verdicts, api: KubeApi, log: string): Promise<void> {
  if (KUBERNETES_MINOR === "1.34") return verdicts.report("Kubernetes 1.34 does not stream");
  const requests = metricValues(await api.text("GET", "/metrics"), "etcd_requests_total");
  const streams = metricSum(requests, 'operation="listStream"');
  const { length } = matchingLines(log, "fell back to pages", Infinity);
  verdicts.check(
    streams > 0 && length === 0,
    `the API server streamed ${String(streams)} lists, and fell back ${String(length)} times`,
  );
}
