/** Amazon's partitions that have a domain of their own, by the beginning of their regions' names. */
const domains = Object.entries({
  "cn-": "amazonaws.com.cn",
  "eusc-": "amazonaws.eu",
  "eu-isoe-": "cloud.adc-e.uk",
  "us-iso-": "c2s.ic.gov",
  "us-isob-": "sc2s.sgov.gov",
  "us-isof-": "csp.hci.ic.gov",
});

/** The host name of one of Amazon's services in a region. */
export function amazonHost(service: "s3" | "sts", region: string): string {
  const domain = domains.find(([start]) => region.startsWith(start))?.[1] ?? "amazonaws.com";
  return `${service}.${region}.${domain}`;
}
