/**
 * The service is named first, because an e2d that root starts manually leaves files that the
 * service cannot access. A manual start needs all the previous options, or it would be a different
 * node.
 */
export const howToStart =
  '"systemctl start e2d" (or its previous command line, if it is not a service)';
