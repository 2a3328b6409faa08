// Panels, made of Grafana's published components.
import { applyNullInsertThreshold, getDisplayValueAlignmentFactors, getFieldDisplayValues } from '@grafana/data';
import { BarGauge, BigValue, TimeSeries, VizRepeater, useTheme2 } from '@grafana/ui';
import { TableNG } from '@grafana/ui/unstable';

import { Bands } from './bands.jsx';

const MOST_OUTLINED = 200; // marks; the dashes of more take minutes without a GPU

export const valuesOf = (panel, data, theme) => getFieldDisplayValues({
  data, theme, timeZone: 'utc', fieldConfig: panel.fieldConfig, reduceOptions: panel.options.reduceOptions,
  replaceVariables: (text) => text, sparkline: panel.options.graphMode === 'area',
});

function Repeated({ panel, frames, width, height, draw, ...more }) {
  const theme = useTheme2();
  return (
    <VizRepeater
      source={frames} width={width} height={height} orientation={panel.options.orientation} renderCounter={0}
      getValues={() => valuesOf(panel, frames, theme)} getAlignmentFactors={getDisplayValueAlignmentFactors}
      renderValue={({ value, ...place }) => draw(value, { ...place, theme })} {...more}
    />
  );
}

function Stat(props) {
  const { colorMode, graphMode, justifyMode } = props.panel.options;
  // As in the real panel, a single value has no name unless the panel asks for it.
  const { textMode: asked } = props.panel.options, textMode = asked === 'auto' && props.frames.length <= 1 ? 'value' : asked;
  const draw = (value, place) => (
    <BigValue value={value.display} sparkline={value.sparkline} {...place} {...{ colorMode, graphMode, justifyMode, textMode }} />
  );
  return <Repeated {...props} draw={draw} itemSpacing={3} autoGrid />;
}

function Bars(props) {
  const { displayMode, valueMode, showUnfilled, namePlacement = 'auto', text, minVizHeight = 16, maxVizHeight = 300 } = props.panel.options;
  const draw = (value, place) => (
    <BarGauge
      value={value.display} field={value.field} display={value.view?.getFieldDisplayProcessor(value.colIndex)}
      valueDisplayMode={valueMode} itemSpacing={10} {...place} {...{ displayMode, showUnfilled, namePlacement, text }}
    />
  );
  return <Repeated {...props} draw={draw} itemSpacing={10} {...{ minVizHeight, maxVizHeight }} />;
}

function Lines({ panel, frames, width, height, range, regions }) {
  const theme = useTheme2();
  const mark = ({ ctx, bbox, valToPos }) => {
    ctx.save();
    for (const region of regions) {
      const [from, to] = [region.from, region.to].map((at) => Math.max(bbox.left, valToPos(at, 'x', true)));
      ctx.fillStyle = theme.visualization.getColorByName(region.colour);
      ctx.globalAlpha = 0.1;
      ctx.fillRect(from, bbox.top, to - from, bbox.height);
      ctx.globalAlpha = 0.8;
      if (regions.length > MOST_OUTLINED) continue;
      for (let y = 0; y < bbox.height - 4; y += 10) for (const x of [from, to]) ctx.fillRect(x, bbox.top + y, 1, 5);
    }
    ctx.restore();
  };
  const marked = (config) => {
    if (!config.marked) config.addHook('draw', mark);
    config.marked = true;
    return null;
  };
  const finite = (field) => ({ ...field, values: field.values.map((it) => (Number.isFinite(it) ? it : null)) });
  const ends = { refFieldPseudoMin: +range.from, refFieldPseudoMax: +range.to };
  // As in the real panel, missing samples and those that are no numbers are gaps.
  const drawn = frames.map((frame) => applyNullInsertThreshold({ frame: { ...frame, fields: frame.fields.map(finite) }, ...ends }));
  return (
    <TimeSeries frames={drawn} structureRev={1} timeRange={range} timeZone="utc" width={width} height={height} legend={panel.options.legend}>
      {marked}
    </TimeSeries>
  );
}

function Rows({ panel, frames, width, height }) {
  const { showHeader, cellHeight, sortBy } = panel.options;
  return <TableNG data={frames[0]} width={width} height={height} noHeader={!showHeader} cellHeight={cellHeight} sortBy={sortBy} fieldConfig={panel.fieldConfig} />;
}

export const PANELS = {
  stat: Stat, bargauge: Bars, timeseries: Lines, table: Rows, 'state-timeline': Bands, 'status-history': Bands,
};
