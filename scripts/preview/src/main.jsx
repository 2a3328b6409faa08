// Draws one dashboard. `window.preview(settings)` returns what each panel shows.
import '@fontsource/inter/latin-400.css';
import '@fontsource/inter/latin-500.css';
import { EventBusSrv, ThemeContext, createTheme, dateTime, formattedValueToString, getFieldDisplayName, renderMarkdown } from '@grafana/data';
import { ErrorBoundary, GlobalStyles, PanelChrome, PanelContextProvider } from '@grafana/ui';
import { createRoot } from 'react-dom/client';

import { PAGES, bandsOf, perPage, tooManyPoints } from './bands.jsx';
import { configured } from './fields.js';
import { PANELS, valuesOf } from './panels.jsx';
import { Source } from './queries.js';

const theme = createTheme({ colors: { mode: 'dark' } });
const SLOW_S = 2;
const MOST_LINES = 20;
const LINKED = 20; // rows of a table whose links are reported
const [CELL, GAP, MARGIN, PADDING] = [30, 8, 16, 18]; // Grafana's grid, in pixels

function boxOf({ x, y, w, h }) {
  const column = (window.innerWidth - 2 * MARGIN + GAP) / 24;
  return { left: MARGIN + x * column, top: y * (CELL + GAP), width: w * column - GAP, height: h * (CELL + GAP) - GAP };
}

async function load(panel, source) {
  const box = boxOf(panel.gridPos);
  if (panel.type === 'row') return { panel, box };
  if (panel.type === 'text') return { panel, box, frames: [] };
  const targets = (panel.targets ?? []).filter((it) => !it.hide);
  const settings = { points: panel.maxDataPoints ?? Math.floor(box.width), interval: panel.interval, several: targets.length > 1 };
  try {
    const answers = await Promise.all(targets.map((it) => source.frames(it, settings)));
    const seconds = Math.max(...targets.map((it) => source.seconds.get(it)));
    return { panel, box, seconds, frames: await configured(panel, answers.flat(), theme, (text, more) => source.fill(text, more)) };
  } catch (error) {
    return { panel, box, frames: [], error: error.message };
  }
}

function Panel({ panel, box, frames, error, title, ...shared }) {
  if (panel.type === 'row') return <h5 style={{ position: 'absolute', ...box, paddingTop: 5 }}>{panel.collapsed ? '›' : '⌄'} {title}</h5>;
  const Drawn = PANELS[panel.type];
  const note = error ?? (Drawn ? panel.fieldConfig?.defaults?.noValue ?? 'No data' : `no preview of ${panel.type}`);
  // A stat draws its own note, in the colour of a missing value.
  const isBlank = !frames.length && (error || panel.type !== 'stat');
  return (
    <div id={`panel-${panel.id}`} style={{ position: 'absolute', ...box }}>
      <PanelChrome title={title} width={box.width} height={box.height} padding={['table', 'stat'].includes(panel.type) ? 'none' : 'md'}>
        {(width, height) => panel.type === 'text' ? <div className="text" dangerouslySetInnerHTML={{ __html: renderMarkdown(panel.options.content) }} /> : !Drawn || isBlank ? <p className="note">{note}</p> : (
          <ErrorBoundary>
            {(caught) => caught.error ? <p className="note failed">{caught.error.message}</p> : <Drawn {...{ panel, frames, width, height }} {...shared} />}
          </ErrorBoundary>
        )}
      </PanelChrome>
    </div>
  );
}

/** Returns what a panel shows, as text. */
function reportOf({ panel, box, frames, error, seconds }) {
  const report = { id: panel.id, title: panel.title, type: panel.type, series: frames.length, seconds, problems: [] };
  const problem = (text) => report.problems.push(text);
  const element = document.getElementById(`panel-${panel.id}`);
  error ??= element.querySelector('.failed')?.textContent;
  if (error) problem(`error: ${error}`);
  if (seconds > SLOW_S) problem(`a query takes ${seconds.toFixed(1)} s`);
  if (panel.type === 'text') {
    const text = element.querySelector('.text');
    if (text.offsetHeight > box.height - 48) problem('text does not fit');
    return report;
  }
  if (!frames.length) {
    report.absent = panel.fieldConfig?.defaults?.noValue;
    if (!error && !panel.fieldConfig?.defaults?.noValue) problem('no data');
    return report;
  }
  if (panel.type === 'table') {
    if (frames.length > 1) problem('frames are not joined');
    const { length } = frames[0], fields = frames[0].fields.filter((it) => !it.config.custom?.hideFrom?.viz);
    const cells = (row) => fields.map((it) => [getFieldDisplayName(it, frames[0]), formattedValueToString(it.display(it.values[row]))]);
    report.rows = Array.from({ length }, (_, row) => Object.fromEntries(cells(row)));
    if (fields.reduce((sum, it) => sum + (it.config.custom?.width ?? it.config.custom?.minWidth ?? 150), 0) > box.width) problem('columns do not fit');
    report.links = report.rows.slice(0, LINKED).flatMap((_, valueRowIndex) => fields.flatMap((it) => it.getLinks({ valueRowIndex }).map((link) => link.href)));
    if (report.links.some((it) => /\$|%24/.test(it))) problem('link with an unknown variable');
    return report;
  }
  report.names = frames.map((frame) => getFieldDisplayName(frame.fields[1], frame, frames));
  report.links = frames[0].fields[1].getLinks({ valueRowIndex: 0 }).map((link) => link.href);
  if (new Set(report.names).size < frames.length) problem('series with the same name');
  if (['stat', 'bargauge'].includes(panel.type)) {
    report.values = valuesOf(panel, frames, theme).map(({ display }) => ({ text: formattedValueToString(display), colour: display.color }));
    if (report.values.some((it) => it.text === 'NaN' || !it.text)) problem('no number');
  } else if (panel.type === 'timeseries') {
    const legend = element.querySelector('[data-testid*="legend" i]');
    const bottom = legend?.getBoundingClientRect().bottom;
    const rows = [...(legend?.querySelectorAll('tbody tr, li:not(li li)') ?? [])];
    report.legend = { rows: rows.length, visible: rows.filter((it) => it.getBoundingClientRect().bottom <= bottom + 4).length };
    if (frames.length > MOST_LINES) problem('too many lines');
    if (report.legend.visible < rows.length) problem('legend is cut off');
    const end = Math.max(...frames.map(({ fields: [time] }) => time.values.at(-1)));
    const ended = ({ fields: [time, value] }) => time.values.at(-1) < end && value.values.at(-1) !== 0;
    report.ended = report.names.filter((_, place) => ended(frames[place]));
    if (panel.options.legend.calcs.includes('lastNotNull') && report.ended.length) problem('legend has values of the past');
    if (frames.every(({ fields: [, value] }) => !value.values.some(Number.isFinite))) problem('no number');
  } else if (PANELS[panel.type]) {
    if (tooManyPoints(panel, frames, box.width - PADDING)) problem('too many points');
    const bands = bandsOf(panel, frames, theme);
    if (panel.type === 'state-timeline') report.states = Object.fromEntries(bands.map((it) => [it.name, it.cells.map((cell) => cell.text)]));
    if (Object.values(report.states ?? {}).flat().some((it) => /Inf|∞/.test(it))) problem('states are lost');
    const room = box.height - 70 - (bands.length > perPage(panel) ? PAGES : 0);
    if (room / Math.min(bands.length, perPage(panel)) < 11) problem('names of rows overlap');
  }
  return report;
}

window.preview = async ({ dashboard, url, from, to, scrape, chosen }) => {
  const range = { from: dateTime(from * 1000), to: dateTime(to * 1000), raw: {} };
  const source = new Source({ url, range, scrape });
  await source.resolve(dashboard.templating.list, chosen);
  const annotations = dashboard.annotations.list.filter((it) => it.enable && !it.builtIn);
  const regions = (await Promise.all(annotations.map((it) => source.regions(it, window.innerWidth)))).flat();
  const loaded = await Promise.all(dashboard.panels.map((it) => load(it, source)));
  await Promise.all(['400', '500'].map((weight) => document.fonts.load(`${weight} 12px Inter`)));
  createRoot(document.getElementById('root')).render(
    <ThemeContext.Provider value={theme}>
      <GlobalStyles />
      <PanelContextProvider value={{ eventsScope: 'preview', eventBus: new EventBusSrv() }}>
        <p style={{ margin: MARGIN }}>
          <b>{dashboard.title}</b>
          {' (preview)'}
          {[...source.variables.values()].map((it) => ` · ${it.label ?? it.name}: ${it.values.join(' + ').replace('$__all', 'All')}`)}
        </p>
        <div style={{ position: 'relative', height: Math.max(...loaded.map(({ box }) => box.top + box.height)) + MARGIN }}>
          {loaded.map((it) => <Panel key={it.panel.id} {...it} title={source.fill(it.panel.title)} range={range} regions={regions} />)}
        </div>
      </PanelContextProvider>
    </ThemeContext.Provider>,
  );
  // Legends are measured in one frame, and plots are drawn in later ones.
  while (!document.querySelector('#root b')) await new Promise(requestAnimationFrame);
  for (let frame = 0; frame < 6; frame++) await new Promise(requestAnimationFrame);
  const { requests, samples } = source, slowest = Math.max(0, ...source.seconds.values());
  return { title: dashboard.title, requests, samples, slowest, regions, panels: loaded.filter((it) => it.frames).map(reportOf) };
};
