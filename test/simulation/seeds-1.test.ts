import { testSeeds } from './hold-seeds.ts';

testSeeds(1, 15);
