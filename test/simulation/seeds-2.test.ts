import { randomRuns } from '../support/samples.ts';
import { holdSeeds } from './hold-seeds.ts';

holdSeeds(7, randomRuns(6));
