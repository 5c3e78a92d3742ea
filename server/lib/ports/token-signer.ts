/** The claims of a signed token: the user, and the revision of the auth store at the time of the login. */
export interface TokenClaims {
  readonly username: string;
  readonly revision: number;
}

/** Signs and verifies tokens. Every member that has the same keys can verify a token on its own. */
export interface TokenSigner {
  /** False if only a public key is configured, so that tokens can be verified but not signed. */
  readonly canSign: boolean;
  sign(claims: TokenClaims): Promise<string>;
  /**
   * Returns a token's claims, or undefined if the token is malformed, has expired, or was not signed with these keys.
   * It returns synchronously for a token that it has seen before.
   */
  verify(token: string): TokenClaims | undefined | Promise<TokenClaims | undefined>;
}
