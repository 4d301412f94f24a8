import { testSeeds } from './hold-seeds.ts';

testSeeds(16, 15);
