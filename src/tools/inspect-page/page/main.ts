// The page of `e2d inspect --web`: one node live, its recent past, or recorded logs.

import { plainEventType } from '../../../../machines/plain-names.ts';
import type { ChartDescription, LiveErrorEvent, PageReport, ReportEvent } from '../protocol.ts';
import { ChartView } from './chart-view.ts';
import { Descriptions } from './descriptions.ts';
import { download, downloadText } from './download.ts';
import { byId, element, fill } from './elements.ts';
import { dayOf, timeOfDay } from './format-text.ts';
import { listenForFiles } from './listen-for-files.ts';
import { hideBundles, unpackBundles } from './open-bundle.ts';
import { Panel } from './panel.ts';
import { removeProblem, showProblem } from './problems.ts';
import { BadLog, readLog, readText } from './read-log.ts';
import type { Step } from './step.ts';
import { StepsList } from './steps-list.ts';
import { isSignificant, Timeline } from './timeline.ts';
import { type View, viewOfReport, viewOfStep, viewOfUnreachable } from './view.ts';

const allNodes = '';

class Page {
  readonly #chartView: ChartView;
  readonly #panel: Panel;
  readonly #stepsList: StepsList;
  readonly #descriptions: Descriptions;
  readonly #hash: string;
  readonly #live = new Timeline();
  #logs: Timeline | null = null;
  #report: PageReport | null = null;
  #reportReceivedAt = 0;
  #error: string | null = null;
  /** The index of the selected step in `#visible`. Null follows the newest step. */
  #index: number | null = null;
  /** The timeline indexes of the steps that pass the filters. */
  #visible: readonly number[] = [];
  #announced = '';

  constructor(chart: ChartDescription, chartView: ChartView) {
    this.#descriptions = new Descriptions(chart);
    this.#hash = chart.definitionHash;
    this.#panel = new Panel(chart.rules, this.#descriptions);
    this.#stepsList = new StepsList((nth) => this.#goTo(nth), this.#descriptions);
    this.#chartView = chartView;
  }

  start(): void {
    this.#listenToUser();
    this.#listenToNode();
    setInterval(() => this.#tick(), 250);
  }

  async startWithFiles(names: readonly string[]): Promise<void> {
    this.#listenToUser();
    byId('to-live').hidden = true;
    const files: File[] = [];
    for (const [index, name] of names.entries()) {
      files.push(new File([await download(`/recorded-${index}`)], name));
    }
    await this.#open(files);
  }

  #listenToNode(): void {
    const source = new EventSource('/live');
    source.addEventListener('report', ({ data }: MessageEvent<string>) => {
      const { report }: ReportEvent = JSON.parse(data);
      this.#onReport(report);
    });
    source.addEventListener('trouble', ({ data }: MessageEvent<string>) => {
      const { message, remedy }: LiveErrorEvent = JSON.parse(data);
      this.#showError(message, remedy);
    });
    source.addEventListener('error', () =>
      this.#showError(
        '"e2d inspect --web" has stopped.',
        'Run it again, and open the URL that it prints.',
      ),
    );
  }

  #onReport(report: PageReport): void {
    const isFirst = this.#report === null;
    const added = this.#live.addReport(report);
    this.#report = report;
    this.#reportReceivedAt = performance.now();
    if (this.#error !== null) removeProblem(this.#error);
    this.#error = null;
    if (isFirst && report.chart.definitionHash !== this.#hash) {
      showProblem(
        'The node runs a different version of e2d, so the diagrams may not match its states.',
      );
    }
    if (this.#logs !== null) return;
    this.#render();
    if (this.#index !== null || isFirst) return;
    const transitions = added.filter(({ from, to }) => from !== to);
    for (const [order, step] of transitions.entries()) this.#flash(step, order);
  }

  #showError(message: string, remedy: string | null): void {
    const text = [message, remedy].filter(Boolean).join(' ');
    if (this.#error === text) return;
    if (this.#error !== null) removeProblem(this.#error);
    this.#error = text;
    showProblem(text);
    this.#render();
  }

  get #timeline(): Timeline {
    return this.#logs ?? this.#live;
  }

  get #chosenNode(): string {
    return this.#logs === null ? allNodes : byId('node', HTMLSelectElement).value;
  }

  #flash(step: Step, order = 0): void {
    const { statesIn } = this.#descriptions;
    this.#chartView.flash(
      statesIn(step.from),
      statesIn(step.to),
      plainEventType(step.event),
      order,
    );
  }

  #render(): void {
    const { steps } = this.#timeline;
    const showAll = byId('every', HTMLInputElement).checked;
    const chosen = this.#chosenNode;
    const position = this.#index === null ? null : (this.#visible[this.#index] ?? -1);
    const isVisible = (step: Step) =>
      (showAll || isSignificant(step)) && (chosen === allNodes || step.node === chosen);
    this.#visible = steps.flatMap((step, at) => (isVisible(step) ? [at] : []));
    if (position !== null) this.#index = this.#nearest(position);
    this.#renderSlider();
    this.#renderSteps();
    this.#renderSource();
    this.#renderView();
  }

  #nearest(position: number): number | null {
    const found = this.#visible.findLastIndex((at) => at <= position);
    return found < 0 ? (this.#visible.length === 0 ? null : 0) : found;
  }

  #visibleStep(nth: number): Step | undefined {
    const at = this.#visible[nth];
    return at === undefined ? undefined : this.#timeline.steps[at];
  }

  /** Returns the view to show, or null while there is no data. */
  #view(): View | null {
    if (this.#index === null && this.#logs === null) {
      if (this.#report === null) return null;
      return this.#error === null
        ? viewOfReport(this.#report, performance.now() - this.#reportReceivedAt)
        : viewOfUnreachable(this.#report);
    }
    const at = this.#visible[this.#index ?? this.#visible.length - 1];
    if (at === undefined) return null;
    const step = this.#timeline.steps[at];
    const { statesIn } = this.#descriptions;
    return step === undefined ? null : viewOfStep(this.#timeline, statesIn, step.node, at);
  }

  #renderView(): void {
    const view = this.#view();
    if (!view) return;
    byId('node-name').textContent = view.node;
    document.title = `${view.node} · e2d inspect`;
    this.#chartView.show(view.ids);
    this.#panel.show(view);
    if (this.#index === null) this.#announce(view);
  }

  #announce(view: View): void {
    const key = JSON.stringify([view.node, view.ids, view.decision]);
    if (key === this.#announced) return;
    this.#announced = key;
    byId('announcer').textContent = this.#panel.announcement(view);
  }

  #renderSource(): void {
    const [kind, text] =
      this.#logs !== null
        ? ['log', 'Recorded log']
        : this.#index !== null
          ? ['past', 'Past step']
          : this.#error !== null
            ? ['silent', 'Unreachable']
            : this.#report === null
              ? ['connecting', 'Connecting']
              : ['live', 'Live'];
    byId('source').dataset['kind'] = kind;
    byId('source').textContent = text;
    byId('now-title').textContent =
      kind === 'live' ? 'Now' : kind === 'silent' ? 'Last known state' : 'At this step';
    byId('to-live', HTMLButtonElement).disabled = this.#logs === null && this.#index === null;
    const nodes = this.#logs?.nodes ?? [];
    byId('node-field').hidden = nodes.length < 2;
    fill('node', nodes, () => [
      element('option', { value: allNodes }, 'All nodes'),
      ...nodes.map((node) => element('option', { value: node }, node)),
    ]);
  }

  #renderSlider(): void {
    const slider = byId('line', HTMLInputElement);
    const last = Math.max(0, this.#visible.length - 1);
    const value = this.#index ?? last;
    slider.max = String(last);
    slider.value = String(value);
    slider.disabled = this.#visible.length < 2;
    byId('back', HTMLButtonElement).disabled = value <= 0;
    byId('forth', HTMLButtonElement).disabled = value >= last;
    const step = this.#visibleStep(value);
    const text =
      step === undefined
        ? 'No steps yet'
        : `${timeOfDay(step.wallMs)} · ${step.node} · step ${value + 1} of ${last + 1} · ${dayOf(step.wallMs)} · ${this.#descriptions.ofStep(step)}`;
    byId('line-label').textContent = text;
    slider.setAttribute('aria-label', 'Timeline');
    slider.setAttribute('aria-valuetext', text);
  }

  #renderSteps(): void {
    const { steps, nodes } = this.#timeline;
    const visible = this.#visible.flatMap((at) => steps[at] ?? []);
    this.#stepsList.show(visible, this.#index, nodes.length > 1);
  }

  #goTo(nth: number): void {
    const last = this.#visible.length - 1;
    if (last < 0) return;
    const before = this.#index ?? last;
    this.#index = Math.min(last, Math.max(0, nth));
    this.#render();
    const step = this.#visibleStep(this.#index);
    if (step === undefined) return;
    if (this.#index === before + 1 && step.from !== step.to) this.#flash(step);
  }

  #backToLive(): void {
    this.#index = null;
    this.#logs = null;
    hideBundles();
    this.#announced = '';
    this.#render();
    byId('line').focus();
  }

  #tick(): void {
    if (this.#report === null || this.#logs !== null || this.#index !== null) return;
    if (this.#error === null) {
      this.#panel.tick(
        Date.parse(this.#report.askedAt) + performance.now() - this.#reportReceivedAt,
      );
    }
  }

  #listenToUser(): void {
    const slider = byId('line', HTMLInputElement);
    slider.addEventListener('input', () => this.#goTo(Number(slider.value)));
    byId('back').addEventListener('click', () => this.#move(-1));
    byId('forth').addEventListener('click', () => this.#move(1));
    byId('to-live').addEventListener('click', () => this.#backToLive());
    byId('every').addEventListener('change', () => this.#render());
    byId('node').addEventListener('change', () => this.#render());
    listenForFiles((files) => void this.#open(files));
    document.addEventListener('keydown', (event) => {
      if (event.target !== document.body || event.altKey || event.ctrlKey || event.metaKey) return;
      if (event.key === 'ArrowLeft') this.#move(-1);
      if (event.key === 'ArrowRight') this.#move(1);
    });
  }

  #move(by: number): void {
    this.#goTo((this.#index ?? this.#visible.length - 1) + by);
  }

  async #open(files: readonly File[]): Promise<void> {
    if (files.length === 0) return;
    const logs = new Timeline();
    byId('problem').replaceChildren();
    for (const file of await unpackBundles(files)) {
      try {
        const log = readLog(file.name, await readText(file));
        logs.addLog(log);
        if (log.note !== null) showProblem(log.note);
        const recordedHash = log.header.charts?.node;
        if (recordedHash !== undefined && recordedHash !== this.#hash) {
          showProblem(
            `${file.name} was recorded by e2d ${log.header.e2d}, so the diagrams may not match ` +
              'its states.',
          );
        }
      } catch (problem) {
        if (!(problem instanceof BadLog)) throw problem;
        showProblem(problem.message);
      }
    }
    if (logs.steps.length === 0) return;
    this.#logs = logs;
    this.#announced = '';
    this.#index = null;
    this.#render();
    byId('line').focus();
  }
}

const description: ChartDescription = JSON.parse(await downloadText('/chart.json'));
const page = new Page(description, await ChartView.load(description));
if (description.recordedFiles === undefined) page.start();
else await page.startWithFiles(description.recordedFiles);
