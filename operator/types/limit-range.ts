import { quantityValue } from "./schema/quantity.ts";

type Quantities = Readonly<Record<string, string>>;
type LimitField = "min" | "max" | "default" | "defaultRequest" | "maxLimitRequestRatio";

/** An entry of a LimitRange, with the API server's defaults. Each field has a quantity for some resources. */
export interface LimitRule extends Readonly<Partial<Record<LimitField, Quantities>>> {
  readonly type: string;
}

const MEBIBYTE = 2 ** 20;

/**
 * Returns the default CPU and memory requests of a container without limits, in a pod that runs one container at a
 * time. A request that the LimitRanges admit stays, because theirs may be as large as their maximum. One that they
 * would refuse yields to their default, or rises to their minimum (Kubernetes plugin/pkg/admission/limitranger).
 */
export function admittedRequests(requests: Quantities, rules: readonly LimitRule[] = []): Quantities {
  const podRules = rules.filter(({ type }) => type === "Container" || type === "Pod");
  const admitted = Object.entries(requests).flatMap(([name, quantity]) => {
    const read = (field: LimitField): readonly number[] =>
      podRules.flatMap((rule) => quantityValue(rule[field]?.[name] ?? "") ?? []);
    // Of several LimitRanges, any one may supply the defaults.
    const [limits, fallbacks] = [read("default"), read("defaultRequest")];
    const min = Math.max(0, ...read("min"), Math.max(0, ...limits) / Math.min(...read("maxLimitRequestRatio")));
    const request = quantityValue(quantity) ?? 0;
    if (request > Math.min(...limits, ...read("max"))) return [];
    if (request >= min) return [[name, quantity] as const];
    // The API server copies the limit into an unset default request.
    const isFit = (fallback: number): boolean => fallback === min || (fallback > min && !limits.includes(fallback));
    return fallbacks.length > 0 && fallbacks.every(isFit) ? [] : [[name, formatQuantity(name, min)] as const];
  });
  return Object.fromEntries(admitted);
}

function formatQuantity(resource: string, value: number): string {
  // 0.07 times 1000 is slightly more than 70.
  if (resource === "cpu") return `${String(Math.ceil(value * 1000 - 1e-6))}m`;
  return value % MEBIBYTE === 0 ? `${String(value / MEBIBYTE)}Mi` : String(Math.ceil(value));
}
