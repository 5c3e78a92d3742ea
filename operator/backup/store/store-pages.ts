import type { ListedObject } from "./object-store.ts";
import { failedRequest, type Diagnosis, type StoreRequest } from "./store-diagnosis.ts";

const BROKEN_PAGING: Diagnosis = { fault: "Unexpected", advice: "check the store's server, and any proxy before it" };

/** One page of a listing. */
export interface StorePage {
  readonly objects: readonly ListedObject[];
  /** The token of the next page. An empty one counts as none. */
  readonly token: string | undefined;
  /** Whether more pages follow. If the server does not say, the token decides. */
  readonly isTruncated?: boolean | undefined;
}

/**
 * Lists the objects of all pages. It fails if the pages do not lead to an end, because a restore would take a partial
 * listing for the newest backups.
 */
export async function* listPages(
  request: StoreRequest,
  fetchPage: (token: string | undefined) => Promise<StorePage>,
): AsyncGenerator<ListedObject> {
  const usedTokens = new Set<string>();
  let page = await fetchPage(undefined);
  for (;;) {
    const { objects, token = "", isTruncated = token !== "" } = page;
    yield* objects;
    if (!isTruncated) return;
    if (token === "") throw failedRequest(request, "the server announced more, but gave no token", BROKEN_PAGING);
    if (usedTokens.has(token)) throw failedRequest(request, "the server repeated a page's token", BROKEN_PAGING);
    usedTokens.add(token);
    page = await fetchPage(token);
  }
}
