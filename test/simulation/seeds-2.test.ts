import { holdSeeds } from './hold-seeds.ts';

holdSeeds(16, 15);
