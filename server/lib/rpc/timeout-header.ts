const TIMEOUT = /^(\d{1,8})([HMSmun])$/;
const UNIT_MS: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1000, m: 1, u: 1e-3, n: 1e-6 };

/** Parses the `grpc-timeout` header. Returns undefined if it is missing or malformed. */
export function parseTimeoutMs(header: string | readonly string[] | undefined): number | undefined {
  if (typeof header !== "string") return undefined;
  const [, amount, unit = ""] = TIMEOUT.exec(header) ?? [];
  return amount === undefined ? undefined : Number(amount) * (UNIT_MS[unit] ?? 0);
}
