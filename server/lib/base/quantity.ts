const QUANTITY_REGEXP = /^\+?([0-9]+(?:\.[0-9]*)?|\.[0-9]+)(?:([KMGTPE]i)|([numkMGTPE])|[eE](-?[0-9]{1,2}))?$/;

const FACTORS: Readonly<Record<string, number>> = {
  n: 1e-9,
  u: 1e-6,
  m: 1e-3,
  k: 1e3,
  M: 1e6,
  G: 1e9,
  T: 1e12,
  P: 1e15,
  E: 1e18,
  Ki: 2 ** 10,
  Mi: 2 ** 20,
  Gi: 2 ** 30,
  Ti: 2 ** 40,
  Pi: 2 ** 50,
  Ei: 2 ** 60,
};

/**
 * Returns the numeric value of a Kubernetes quantity, such as a size in bytes. Returns undefined if the input is negative, has an
 * exponent of more than two digits, or is not a quantity in a common notation. A JavaScript number represents sizes up
 * to 8 PiB exactly, which exceeds any cluster's volume.
 */
export function quantityValue(quantity: number | string): number | undefined {
  const match = QUANTITY_REGEXP.exec(String(quantity));
  if (!match) return undefined;
  const [, digits = "", binary, decimal, exponent] = match;
  const factor = FACTORS[binary ?? decimal ?? ""] ?? 10 ** Number(exponent ?? 0);
  return Number(digits) * factor;
}
