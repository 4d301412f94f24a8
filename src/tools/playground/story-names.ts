/**
 * The story names for `--script`. They have their own file, so that parsing flags loads no story.
 */
export const storyNames = [
  'kill-leader',
  'lost-disk',
  'power-cycle',
  'pause',
  'partition',
] as const;

export type StoryName = (typeof storyNames)[number];

export const scriptNames = ['list', 'all', ...storyNames] as const;

export type ScriptName = (typeof scriptNames)[number];
