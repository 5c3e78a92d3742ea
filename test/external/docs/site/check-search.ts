import { slug } from "github-slugger";
import { SYMPTOMS, TROUBLESHOOTING_PAGE } from "#/test/support/docs/troubleshooting-page.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { DESKTOP, screenshot, visit, type SiteBrowser } from "./site-browser.ts";

/** A reader sees this many results without scrolling. */
const TOP_RESULTS = 3;

const symptom = (query: string, heading: string) =>
  ["symptom", query, `${TROUBLESHOOTING_PAGE}#${slug(heading)}`] as const;

/** Each row has the kind of the query, the query, and the page or the section that answers it. */
const SEARCHES = [
  ["field", "spec.storage.storageClassName", "docs/reference/etcdcluster.md"],
  ["field", "fromArchive", "docs/reference/etcdbackup.md"],
  ["flag", "--quota-backend-bytes", "docs/server/flags.md"],
  ["metric", "kvorum_cluster_archive_lag_seconds", "docs/operator/monitoring.md"],
  ["reason", "PartnerDiverged", "docs/runbooks/two-sites.md#partnerdiverged"],
  ["task", "cluster is full", "docs/runbooks/no-space.md"],
  ["task", "lost region", "docs/operator/lost-region.md"],
  ["task", "move a kubeadm cluster", "docs/server/replace-etcd.md"],
  ["task", "etcd is out of space", "docs/runbooks/no-space.md"],
  ["task", "our region is down", "docs/operator/lost-region.md"],
  ["task", "switch kubeadm from etcd to kvorum", "docs/server/replace-etcd.md"],
  ["task", "failover", "docs/operator/failover.md"],
  ["task", "undo accidental delete", "docs/operator/point-in-time.md"],
  ...[...SYMPTOMS.keys()].flatMap((heading) => heading.split(", or ").map((error) => symptom(error, heading))),
  symptom("database space exceeded", "etcdserver: mvcc: database space exceeded"),
  symptom("required revision has been compacted", "etcdserver: mvcc: required revision has been compacted"),
  symptom(
    "rpc error: code = DeadlineExceeded desc = context deadline exceeded",
    "context deadline exceeded, or connection refused",
  ),
  symptom("remote error: tls: bad certificate", "rejected connection on client endpoint"),
  symptom("etcdserver: user name is empty", "etcdserver: permission denied"),
  symptom("slow fdatasync", "etcdserver: request timed out"),
] as const;

/** Types each search as a reader would, and opens the result. */
export async function checkSearch(browser: SiteBrowser, verdicts: Verdicts): Promise<void> {
  for (const [kind, query, answer] of SEARCHES) {
    const [path, anchor] = answer.split("#");
    const tab = await browser.newTab(DESKTOP);
    await visit(tab, browser.siteUrl);
    await tab.getByRole("button", { name: "Search" }).click();
    await tab.getByRole("searchbox").fill(query);
    const results = tab.locator(".VPLocalSearchBox a.result");
    await results.first().waitFor();
    await screenshot(tab, `search-${query.replaceAll(/\W+/g, "-")}`);
    const urls: string[] = (await results.evaluateAll((links) => links.map(({ href }) => href))).slice(0, TOP_RESULTS);
    const position = urls.findIndex((url) => url.startsWith(`${browser.urlOf(path)}#${anchor ?? ""}`));
    if (position === -1) verdicts.report(`found ${urls.join(", ")}`);
    else {
      await results.nth(position).click();
      await tab.locator(`.vp-doc [id="${new URL(urls[position]).hash.slice(1)}"]`).waitFor();
    }
    verdicts.check(position !== -1, `a search for the ${kind} "${query}" leads to ${answer}`);
    await tab.close();
  }
}
