const ca = '--ca-cert (ETCDCTL_CACERT)';

/** The usual mistakes in the options, by the text of the error that each causes. */
const hints: readonly (readonly [RegExp, string])[] = [
  [
    /unable to verify|self.signed certificate|unable to get .*issuer/,
    `Set ${ca} to the CA that signed etcd's certificate.`,
  ],
  [
    /alert (certificate|bad certificate|unknown ca)/,
    'etcd needs a valid client certificate from a CA that it trusts. Check --client-cert ' +
      '(ETCDCTL_CERT).',
  ],
  [/does not match certificate's altnames/, "Use an address that etcd's certificate lists."],
  [
    /before secure TLS connection|wrong version number/,
    'If this etcd does not use TLS, start its URL with http://.',
  ],
  [
    /http:\/\/\S+ .*(closed the connection|ECONNRESET|Protocol error)/,
    `If this etcd uses TLS, start its URL with https://, and set ${ca}.`,
  ],
];

/** Returns what to correct after a first call to `--etcd-endpoints` has failed, as sentences. */
export function connectionHints(message: string): readonly string[] {
  return hints.filter(([symptom]) => symptom.test(message)).map(([, hint]) => hint);
}
