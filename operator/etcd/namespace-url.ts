import { isIP } from "node:net";

/**
 * A plain URL of a Service or one of its pods in `namespace`, written so that it resolves from any namespace. Undefined for
 * any other URL: NetworkPolicies admit the operator, so it must not call another tenant's etcd on a user's behalf.
 */
export function namespaceUrl(given: string, namespace: string): string | undefined {
  const url = URL.parse(given);
  if (url?.protocol !== "http:" || isIP(url.hostname.replaceAll(/[[\]]/g, "")) !== 0) return undefined;
  const labels = url.hostname.split(".");
  const svc = labels.findIndex((label, at) => label === "svc" && at >= 2);
  const isQualified = svc >= 0 || (labels.length > 1 && labels.at(-1) === namespace);
  const full = isQualified ? labels.slice(0, svc >= 0 ? svc : undefined) : [...labels, namespace];
  if (full.at(-1) !== namespace || full.length > 3 || url.hostname === "localhost") return undefined;
  return `http://${full.join(".")}.svc:${url.port === "" ? "80" : url.port}`;
}
