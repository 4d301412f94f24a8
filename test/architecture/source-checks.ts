import ts from 'typescript';
import type { SourceFile } from './project-files.ts';

// Under Vitest, each use of `ts` goes through a proxy, which is too slow for every syntax node.
const {
  isArrowFunction,
  isBinaryExpression,
  isCallExpression,
  isExpressionStatement,
  isIdentifier,
  isNewExpression,
  isPropertyAccessExpression,
  isPropertyAssignment,
  isRegularExpressionLiteral,
  isReturnStatement,
  isShorthandPropertyAssignment,
  isSpreadElement,
  isStringLiteralLike,
  isVariableDeclaration,
} = ts;

/** A one-line message that says what is wrong, where, and what to do instead. */
export type Violation = string;

const COMMAND_FOR_OTHERS =
  /("e2d [^"\n]*"|[Rr]un "?\$\{[^}\n]*\}"?) (there|on(?! this node))\b|\b[Oo]n (each|every|all|any|that|another|the other|\$\{)[^.;:"\n]*, run "e2d /;

/** The command line adds the flags of the queried node to every command in prose. */
export function findProseForOtherNodes({ path, text }: SourceFile): readonly Violation[] {
  const messages = text.replace(/^\s*(\/\/|\/?\*).*/gm, '').replace(/['`] \+\s+(say)?['`]/g, '');
  const [found] = COMMAND_FOR_OTHERS.exec(messages) ?? [];
  return found ? [`${path}: ${found}: use runOn() or runThere() for another node`] : [];
}

/** Something that code must not use, and its replacement. */
export interface Ban {
  /**
   * A global's name, or `object.property`. `new Date()` means the constructor without arguments.
   */
  readonly use: string;
  readonly instead: string;
  /** The files that are exempt. */
  readonly allowedIn?: RegExp;
}

export function findBanned({ path, text }: SourceFile, bans: readonly Ban[]): readonly Violation[] {
  const banned = new Map(
    bans.filter(({ allowedIn }) => !allowedIn?.test(path)).map((ban) => [ban.use, ban]),
  );
  const source = parse(path, text);
  return nodesOf(source).flatMap((node) => {
    const ban = usesOf(node)
      .map((use) => banned.get(use))
      .find((found) => found !== undefined);
    return ban === undefined
      ? []
      : [`${path}:${lineOf(source, node.getStart(source))}: ${ban.use}: ${ban.instead}`];
  });
}

const VARIADIC = /\.(push|unshift|splice|concat|max|min|fromCharCode|fromCodePoint|of)$|^merge$/;

/** Finds lists that are spread into the arguments of a variadic built-in. */
export function findSpreadArguments({ path, text }: SourceFile): readonly Violation[] {
  const source = parse(path, text);
  return nodesOf(source)
    .filter(isCallExpression)
    .filter((call) => call.arguments.some(isSpreadElement))
    .filter((call) => VARIADIC.test(call.expression.getText(source)))
    .map((call) => {
      const location = `${path}:${lineOf(source, call.arguments.pos)}`;
      return `${location}: a long list overflows the stack as arguments: use a loop, or largest()`;
    });
}

const SEARCH = /^(includes|startsWith|endsWith|indexOf|match|search)$/;
const PROSE = /(\.(message|sentence|remedy)|^(textOf|textWithRemedy)\(.*\))$/;
const WORDS = /[a-z]{2} [a-z]{2}/;

/** Finds code that looks for words in a text, or for a literal in an error's message. */
export function findSentenceMatches({ path, text }: SourceFile): readonly Violation[] {
  const source = parse(path, text);
  const isLiteral = (node: ts.Node) =>
    isStringLiteralLike(node) || isRegularExpressionLiteral(node);
  const isProse = (node: ts.Node) => PROSE.test(node.getText(source));
  const hasWords = (node: ts.Node) => isLiteral(node) && WORDS.test(node.getText(source));
  const isMatch = (node: ts.Node): boolean => {
    if (isRegularExpressionLiteral(node)) return hasWords(node);
    if (isBinaryExpression(node)) {
      const isEquality = /^[!=]==$/.test(node.operatorToken.getText(source));
      return isEquality && hasWords(node.right) && isProse(node.left);
    }
    if (!isCallExpression(node) || !isPropertyAccessExpression(node.expression)) return false;
    const { name, expression: receiver } = node.expression;
    const [argument] = node.arguments;
    if (argument === undefined) return false;
    if (name.text === 'test' || name.text === 'exec') return isProse(argument);
    return (
      SEARCH.test(name.text) && isLiteral(argument) && (hasWords(argument) || isProse(receiver))
    );
  };
  return nodesOf(source)
    .filter(isMatch)
    .map((node) => {
      const location = `${path}:${lineOf(source, node.getStart(source))}`;
      return `${location}: branch on a kind or a code, not on the words of a message`;
    });
}

/** The names under which a node may be banned. */
function usesOf(node: ts.Node): readonly string[] {
  if (isPropertyAccessExpression(node) && isIdentifier(node.expression)) {
    return [`${node.expression.text}.${node.name.text}`, `${node.expression.text}.*`];
  }
  if (isNewExpression(node) && isIdentifier(node.expression)) {
    const hasArguments = (node.arguments?.length ?? 0) > 0;
    return hasArguments ? [] : [`new ${node.expression.text}()`];
  }
  return isIdentifier(node) && isGlobalUse(node) ? [node.text] : [];
}

/** Checks whether an identifier is read as a value, rather than declared. */
function isGlobalUse(node: ts.Identifier): boolean {
  const { parent } = node;
  if (isPropertyAccessExpression(parent)) {
    return parent.expression === node;
  }
  return (
    isExpressionStatement(parent) ||
    isCallExpression(parent) ||
    isNewExpression(parent) ||
    isBinaryExpression(parent) ||
    isArrowFunction(parent) ||
    isReturnStatement(parent) ||
    isShorthandPropertyAssignment(parent) ||
    (isPropertyAssignment(parent) && parent.initializer === node) ||
    (isVariableDeclaration(parent) && parent.initializer === node)
  );
}

let lastParsed: ts.SourceFile | undefined;

/** Consecutive checks of one file share its syntax tree. */
function parse(path: string, text: string): ts.SourceFile {
  if (lastParsed?.fileName !== path || lastParsed.text !== text) {
    const options = {
      languageVersion: ts.ScriptTarget.ES2025,
      jsDocParsingMode: ts.JSDocParsingMode.ParseNone,
    };
    lastParsed = ts.createSourceFile(path, text, options, true);
  }
  return lastParsed;
}

function nodesOf(node: ts.Node): readonly ts.Node[] {
  const nodes: ts.Node[] = [];
  const visit = (one: ts.Node): void => {
    nodes.push(one);
    one.forEachChild(visit);
  };
  visit(node);
  return nodes;
}

function lineOf(source: ts.SourceFile, position: number): number {
  return source.getLineAndCharacterOfPosition(position).line + 1;
}
