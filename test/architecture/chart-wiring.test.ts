import { posix } from 'node:path';
import { describe, expect, test } from 'vitest';
import { type AnyStateMachine, type AnyStateNode, createMachine, spawnChild } from 'xstate';
import { charts, contexts } from '../../machines/index.ts';
import { readFiles, readProjectFile } from './project-files.ts';

type Machines = Readonly<Record<string, AnyStateMachine>>;

function nodesOf(node: AnyStateNode): readonly AnyStateNode[] {
  return [node, ...Object.values(node.states).flatMap(nodesOf)];
}

function matchesIn(text: string, pattern: RegExp): readonly string[] {
  return [...text.matchAll(pattern)].map(([, name = '']) => name);
}

/** Returns the fields of an interface, with those of the interfaces that it extends. */
function fieldsOf(path: string, name: string): readonly string[] {
  const text = readProjectFile(path);
  const found = new RegExp(`interface ${name}\\b([^{]*)\\{(\\}|[^]*?\\n\\})`).exec(text);
  if (found === null) {
    const [, from] = new RegExp(`\\b${name}\\b[^;]* from '(.+)';`).exec(text) ?? [];
    if (from === undefined) throw new Error(`${path} has no interface ${name}`);
    return fieldsOf(posix.join(posix.dirname(path), from), name);
  }
  const [, parents = '', body = ''] = found;
  return [
    ...matchesIn(parents, /\b([A-Z]\w+)/g).flatMap((parent) => fieldsOf(path, parent)),
    ...matchesIn(body, /^ {2}(?:readonly )?'?([\w.]+)'?\??:/gm),
  ];
}

describe('the published facts', () => {
  function findWriterProblems(
    fields: readonly string[],
    definitions: Readonly<Record<string, { readonly publishes: object }>>,
  ): readonly string[] {
    const written = Object.values(definitions).flatMap(({ publishes }) => Object.keys(publishes));
    return [...new Set([...fields, ...written])].flatMap((field) => {
      const writers = written.filter((one) => one === field).length;
      if (!fields.includes(field)) return [`${field} is not in the read model`];
      return writers === 1 ? [] : [`${field} has ${writers} writers`];
    });
  }

  test('are the fields of the read model, and each has one writer', () => {
    expect(findWriterProblems(fieldsOf('machines/context.ts', 'NodeContext'), contexts)).toEqual(
      [],
    );
  });

  test('the check detects violations', () => {
    const definitions = {
      a: { publishes: { one: 0, two: 0 } },
      b: { publishes: { two: 0, x: 0 } },
    };
    expect(findWriterProblems(['none', 'one', 'two'], definitions)).toEqual([
      'none has 0 writers',
      'two has 2 writers',
      'x is not in the read model',
    ]);
  });
});

/** The runtime finds the receiver of a timer or a result by its name alone. */
describe('states that can be active together', () => {
  /** An actor that a transition spawns outlives the state, so it can run alongside any other. */
  function spawnedBy({ root }: AnyStateMachine): readonly string[] {
    return nodesOf(root)
      .flatMap(({ transitions, always }) => [
        ...[...transitions.values()].flat(),
        ...(always ?? []),
      ])
      .flatMap(({ actions }): readonly unknown[] => actions)
      .filter((action) => typeof action === 'function')
      .filter((action) => Reflect.get(action, 'type') === 'xstate.spawnChild')
      .map((action) => `effect ${Reflect.get(action, 'id')}`);
  }

  function findSharedNames(supervisor: AnyStateMachine, children: Machines): readonly string[] {
    const shared: string[] = [];
    const mergeConcurrent = (parts: readonly (readonly string[])[]) => {
      const names = parts.flatMap((part) => [...new Set(part)]);
      shared.push(...names.filter((name, at) => names.indexOf(name) !== at));
      return [...new Set(names)];
    };
    const namesInState = (node: AnyStateNode): readonly string[] => {
      const inner = Object.values(node.states).map(namesInState);
      return mergeConcurrent([
        Object.keys(node.config.after ?? {}).map((delay) => `delay ${delay}`),
        ...node.invoke.map(({ id }) =>
          children[id] ? namesInChart(children[id]) : [`effect ${id}`],
        ),
        ...(node.type === 'parallel' ? inner : [inner.flat()]),
      ]);
    };
    const namesInChart = (chart: AnyStateMachine) =>
      mergeConcurrent([spawnedBy(chart), namesInState(chart.root)]);
    namesInChart(supervisor);
    return shared;
  }

  test('share no delay name and no effect id', () => {
    expect(findSharedNames(charts.node, charts)).toEqual([]);
  });

  const waits = { after: { pause: {} } };
  const calls = { invoke: { id: 'call', src: 'call' } };
  const children = { a: createMachine(waits), b: createMachine(waits) };
  const [a, b] = [
    { id: 'a', src: 'a' },
    { id: 'b', src: 'b' },
  ];
  const spawns = { on: { go: { actions: spawnChild('call', { id: 'call' }) } } };

  test.each<[string, object, readonly string[]]>([
    ['two charts', { invoke: [a, b] }, ['delay pause']],
    ['a chart and its supervisor', { ...waits, invoke: a }, ['delay pause']],
    ['two regions', { type: 'parallel', states: { x: calls, y: calls } }, ['effect call']],
    ['a state and its parent', { ...calls, initial: 'x', states: { x: calls } }, ['effect call']],
    ['a spawned actor', { initial: 'x', states: { x: spawns, y: calls } }, ['effect call']],
    [
      'charts that take turns',
      { initial: 'x', states: { x: { invoke: a }, y: { invoke: b } } },
      [],
    ],
  ])('the check handles %s', (_, config, shared) => {
    expect(findSharedNames(createMachine(config), children)).toEqual(shared);
  });
});

describe('every message', () => {
  const sentByRuntime = ['chart.started', 'chart.stopped'];

  function findUnwired(types: readonly string[], source: string, machines: Machines) {
    const sent = [...sentByRuntime, ...matchesIn(source, /(?:\bmessage\(\s*'|'send )([\w.]+)'/g)];
    const handled = Object.values(machines).flatMap(({ events }) => events);
    return [
      ...types.filter((type) => !sent.includes(type)).map((type) => `${type} is never sent`),
      ...types.filter((type) => !handled.includes(type)).map((type) => `${type} is never handled`),
      ...sent.filter((type) => !types.includes(type)).map((type) => `${type} is not declared`),
    ];
  }

  test('is sent by a chart, and handled by a chart', () => {
    const source = readFiles(/^machines\/.*\.ts$/).map(({ text }) => text);
    const types = fieldsOf('machines/messages.ts', 'Messages');
    expect(findUnwired(types, source.join('\n'), charts)).toEqual([]);
  });

  test('the check detects violations', () => {
    const handled = [...sentByRuntime, 'a.unsent', 'a.wired'];
    const on = Object.fromEntries(handled.map((type) => [type, { actions: 'record' }]));
    const chart = createMachine({ on });
    const source = "message('a.wired'); 'send a.unheard'; message('a.unknown')";
    expect(findUnwired([...handled, 'a.unheard'], source, { chart })).toEqual([
      'a.unsent is never sent',
      'a.unheard is never handled',
      'a.unknown is not declared',
    ]);
  });
});
