import { ACTIVE, ACTIVE_PARENT_FILL, INK, QUIET } from './colours.ts';

/** The style sheet of every picture. State colours are set on the elements themselves. */
export const STYLE = `text { font-family: Helvetica, Arial, "Liberation Sans", sans-serif; fill: ${INK} }
.paper { fill: #ffffff }
.heading { font-size: 16px; font-weight: 700 }
.subtitle { font-size: 11.5px; fill: ${QUIET} }
.caption, .legend text { font-size: 10px; fill: ${QUIET} }
.moment { font-weight: 700 }
.node text, .cluster text { font-size: 10px; fill: #475569 }
.node text:first-of-type, .cluster text:first-of-type { font-size: 12px; font-weight: 700; fill: ${INK} }
.cluster text:first-of-type { font-size: 13px }
.node.elsewhere text:first-of-type, .node.any text:first-of-type { font-size: 10px; font-weight: 400; fill: ${QUIET} }
.edge text { font-size: 9.5px; stroke: #ffffff; stroke-width: 3px; stroke-opacity: 0.85; paint-order: stroke; fill: #334155 }
.edge.error text { fill: #b91c1c }
.edge.delay text { fill: #b45309 }
.active > path { fill: ${ACTIVE.fill}; stroke: ${ACTIVE.stroke}; stroke-width: 3.5 }
.cluster.active > path { fill: ${ACTIVE_PARENT_FILL} }
.at-one-moment .node:not(.active), .at-one-moment .cluster:not(.active), .at-one-moment .edge { opacity: 0.55 }
`;
