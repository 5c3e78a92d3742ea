/** The authority or certificate that the spec names is not to be had, or cannot be the cluster's. */
export class UnfitSecretError extends Error {
  override readonly name = "UnfitSecretError";
}
