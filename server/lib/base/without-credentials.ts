/** Removes the user name and password from a URL. The scheme is optional, because a proxy URL may omit it. */
export function withoutCredentials(url: string): string {
  return url.replace(/^(\w+:\/\/)?.*@/, "$1");
}
