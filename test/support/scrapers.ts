// Adds the target labels of the usual monitoring charts to a bridge's series, as Prometheus does.

/** A series in the form that promtool reads. */
export interface InputSeries {
  readonly series: string;
  readonly values: string;
}
export type Scraper = (input: InputSeries) => InputSeries;
type Labels = Readonly<Record<string, string>>;

const CLUSTER = "kubernetes-prod";
const MACHINE = "machine-";
/** The alerts whose summary would name the machine if it took the place of the BEAM node. */
const ABOUT_A_NODE = /CallerLockedOut|NodeSilent|ConnectionBad|NodeFailing|BroadcastsLeftOut/;

export const SCRAPERS: Readonly<Record<string, Scraper>> = {
  "with honor_labels": scraper(true),
  "without honor_labels": scraper(false),
};

function scraper(honorsLabels: boolean): Scraper {
  return ({ series, values }) => {
    const pairs = Array.from(series.matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g), ([, name, value]) => [
      name,
      value,
    ]);
    const labels: Record<string, string> = Object.fromEntries(pairs);
    const { instance = "a" } = labels;
    const target = {
      cluster: CLUSTER,
      node: MACHINE + instance,
      namespace: "bridge",
      pod: `pod-${instance}`,
    };
    for (const [name, value] of Object.entries(target)) {
      const own = labels[name];
      if (own && honorsLabels) continue;
      if (own) labels[`exported_${name}`] = own;
      labels[name] = value;
    }
    const list = Object.entries(labels).map(([name, value]) => `${name}="${value}"`);
    return { series: `${series.split("{")[0]}{${list.join(",")}}`, values };
  };
}

/** An alert's labels without those of the target, as its summary reads them. */
export function ownLabels(labels: Labels): Labels {
  const { namespace, pod, exported_node, exported_cluster, cluster, node, ...rest } = labels;
  const own = exported_cluster ?? cluster;
  const isNodeShown = node && (!node.startsWith(MACHINE) || ABOUT_A_NODE.test(rest["alertname"]!));
  return { ...rest, ...(own && own !== CLUSTER && { cluster: own }), ...(isNodeShown && { node }) };
}
