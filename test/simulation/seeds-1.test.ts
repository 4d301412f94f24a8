import { randomRuns } from '../support/samples.ts';
import { holdSeeds } from './hold-seeds.ts';

holdSeeds(1, randomRuns(6));
