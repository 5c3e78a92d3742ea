import { isIP } from "node:net";

/**
 * Qualifies the HTTP or HTTPS URL of a Service in `namespace`, or of one of its pods, so that the URL resolves from any
 * namespace. Returns undefined for any other URL. NetworkPolicies admit the operator, so without this restriction a
 * user could make the operator call another tenant's etcd.
 */
export function namespaceUrl(input: string, namespace: string): string | undefined {
  const url = URL.parse(input);
  if (!url || !["http:", "https:"].includes(url.protocol)) return undefined;
  if (isIP(url.hostname.replaceAll(/[[\]]/g, "")) !== 0) return undefined;
  const labels = url.hostname.split(".");
  const svcIndex = labels.findIndex((label, index) => label === "svc" && index >= 2);
  const isQualified = svcIndex >= 0 || (labels.length > 1 && labels.at(-1) === namespace);
  const qualifiedLabels = isQualified ? labels.slice(0, svcIndex >= 0 ? svcIndex : undefined) : [...labels, namespace];
  if (qualifiedLabels.at(-1) !== namespace || qualifiedLabels.length > 3 || url.hostname === "localhost")
    return undefined;
  const defaultPort = url.protocol === "https:" ? "443" : "80";
  return `${url.protocol}//${qualifiedLabels.join(".")}.svc:${url.port === "" ? defaultPort : url.port}`;
}
