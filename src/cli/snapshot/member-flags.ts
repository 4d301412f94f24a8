import { matching } from '../../base/config/kinds.ts';

/** `name=url,name=url`, in etcd's format. */
export const memberPairs = matching(
  /^[A-Za-z0-9][\w.-]{0,62}=https?:\/\/[^,\s]+(,[A-Za-z0-9][\w.-]{0,62}=https?:\/\/[^,\s]+)*$/,
  'NAME=PEER-URL pairs separated by commas, such as a=http://10.0.0.1:2380,b=http://10.0.0.2:2380',
  'NAME=URL,...',
);
export const clusterToken = matching(
  /^[A-Za-z0-9][A-Za-z0-9._-]{3,39}$/,
  '4 to 40 letters, digits, dots, dashes and underscores, starting with a letter or digit',
  'TOKEN',
);
