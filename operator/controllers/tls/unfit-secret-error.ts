/** Thrown when the CA or certificate that the spec names is missing, or cannot be used for the cluster. */
export class UnfitSecretError extends Error {
  override readonly name = "UnfitSecretError";
}
