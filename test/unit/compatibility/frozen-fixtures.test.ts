import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { fixturePath, fixturesDirectory, releases } from './releases.ts';

/** Never update these sums. If a compatibility test fails, change e2d and not the fixture. */
const sha256 = {
  f56dfbdd4: {
    'backup-chart-values.json': 'd4589de989b5f22f4642c161ae7cd6c5b688d994f080ae44009556e09fd407a5',
    'backup-chart.tar.gz': '3ab43f2dc9abe8b6d6afa1af9976cf3bc3927421d02f3e4c984971f645d6c50e',
    'backup-only.json': '52ccc0c17cfb6281dea79da03d724ec6078bc2ebe15a66519d6f4abad56aa319',
    'backup-only.tar.gz': 'cf9476b31612e352428dea9a41374227758397bf5057ac9e14aea633683d7897',
    'bundle.gz': '0a4ba4be6e283c605dc0d79ba21a76b3bb284df959f4fa2b1ca42e6edb3400a9',
    'chart-values.json': '909edc74a23534cce195b2256a972c3b07c6ce9943ade7d5f84ca79867a2cc7a',
    'chart.tar.gz': 'ee1199323445766e05c44e02a277cd195b92bb65a62f66b2db358a96be6e7d1a',
    'commands.json': '70cd9560011bdc4fd070778eb407143d3445bb0ad569e6dfd17b9bac8c9b9aca',
    'contents.json': '21030fdb561b292cd70415d5d05a0bea237c62a45f355a25f28e49cce9348670',
    'e2d.yaml': '528060d6d9a59b5725cf2ce1f5658ceb2b5d86c5018133d90610bb9c49c5cd96',
    'names.json': 'c4f4169e5224704ca9c83f27301534e80dead183def0874d2bfbf7c8af1a3130',
    'node.tar.gz': 'f8f18ce6ae1e4d245cf04de3e413fb6b68e6142da1a81a50eaf029cc6d3edbc0',
    'records.json': 'd6c5d65aef60129ab8314dff28bb6d6d1fa354498cf1d40452232b774a0e01f8',
    'records.tar.gz': '912b8f621e093c4aa53e1670a533e39696b19f1b0072637eee4d44a28ae3a3cf',
    'recovery.json': '3f2ac7a2ab39787686e2bfbd126438ef1af6e6edd4e5c9120e84c35743f9a3fa',
    'recovery.tar.gz': 'bcd3fd381cf22eb6d8ead0fa9feccff3239c09fd020c8222d4da5ee5552681ee',
    'responses.json': '41dc90442011d3f116417a005b438b02c5544a5a964c637434ff5b8823e14180',
    'shared-store.json': '1ae38d17d1fd93c53254ca103ceb60a619df8c21bffad1993fd8ad0a3648dac7',
    'shared-store.tar.gz': '492529d3a03c633f9f115b16d7c9e8d066f365df6795036f0d5c6172f28a992b',
    'store.tar.gz': 'cff9ee00e53872b2ddabe79b1473a9c6fafc47de9ad5bac822233cf22018f0eb',
    'types.json': '0057de2e46c6482d9a23bf5dfe2855e79f58809d0e8552cf7bee7feffe6b4663',
    'verification.json': '60d2a32e70d8c75c10c49bea443a2fc4194d7b21551c885aceb0be4a8f44834d',
    'verification.tar.gz': 'e04095218352fc3f358384fd860768fd7f92323fc752053bea92814666ad7306',
  },
  def9c09b5: {
    'backup-chart-values.json': 'd4589de989b5f22f4642c161ae7cd6c5b688d994f080ae44009556e09fd407a5',
    'backup-chart.tar.gz': 'e122e0e0335e38a7b627bd03032dd99b906b9aa5aff6e1802f1e1e908eb1af8a',
    'backup-only.json': 'd7a4ec33652b01ae0191cef325f6fbf2d5f52313f3fc3e6600165ca8cf70892e',
    'backup-only.tar.gz': '8a5434b755bc3513849aaa89d875d1b33259be098507dcacdd8222d03bb22b51',
    'bundle.gz': 'a7fca8bd21738822678b750b973b764368c0a900ac612fd2cdb00eacc674c1c3',
    'chart-values.json': '909edc74a23534cce195b2256a972c3b07c6ce9943ade7d5f84ca79867a2cc7a',
    'chart.tar.gz': '64927d89bd11233a62328f8cc12cd52cd7675177b6b24dc149401cfac28f0d0c',
    'commands.json': '082f5440cb6712d62c74e45e221c413ddb6276d73eb5c5b2e166390e6ef8c965',
    'contents.json': '5f65e43db3e47209c2c4e1546a1f7ed9ec572e3fb32417e0ece6856016806a51',
    'e2d.yaml': '528060d6d9a59b5725cf2ce1f5658ceb2b5d86c5018133d90610bb9c49c5cd96',
    'names.json': '6be51a72eb4171434518df14d1cf068e4017e8a72646e1a1736b061f42497c00',
    'node.tar.gz': '2012aeede15ecb4eb4a842bac2eb55c5a113f1c8cc7d0a202d11485b2b07b881',
    'recovery.json': '6380a8f73965d0641e4e8d9474cd18e23fbae095749bfdb8d1efcb4d8e287e96',
    'recovery.tar.gz': 'd35ac90ded12e523e5ce4b2753363962fff690ec0ba7c8f527e5630267106324',
    'responses.json': 'c4a2444f8458e82b3615cc7546414b78bc5be2abcc278e7075c9f4d79bd0f6ff',
    'shared-store.json': '18ee48baf4b8db4984a7205fdfb8e3135cf8c41f237e075b65723766a8873cbe',
    'shared-store.tar.gz': 'a10315bbda24575c1a8909ef6e34cfcc22f975962792ef761db7504fde7d56b7',
    'store.tar.gz': '4c3d328829b4e8f0a75b0487da38337d54d5705c75da5b1bce7717d950ce1425',
    'types.json': 'a3f40b9d8f9c681ac75c2cabf62108bb5be4d9084685a0f910bcc2180c0abd0b',
    'verification.json': 'cce21f43e1a6271d679f2b222a6d152e579da0b5db8c57352d5319286d66b070',
    'verification.tar.gz': '381985a6aa2b4f765ecf234b9492aa70d3c2462721f2fdacbcac8dbbc3b6e4bc',
  },
  b13c2c379: {
    'backup-only.json': '81231e59d53422c4ed867f0eeef0351a88ffdf33f4f9639b4471370ab2a9352a',
    'backup-only.tar.gz': '245f3eb5a7e788c80b40669c87962e4d719dc208371bb3dd89db44f48e6dcc2c',
    'bundle.gz': '6dbbd636189207d0376e8efd031b75d35ebb53145a2f35a8311a4b97cbfec707',
    'chart-values.json': 'd0b475173352f8f62bf94c184e595f1eb0bc423506f8dab6d0f5c5f3daa2c6ab',
    'chart.tar.gz': 'b3d0cdb79b0d4c22e3bc039b19eece1e2c0720e7f10e746d05f722a9f7786f93',
    'commands.json': 'b269de2fb4ba18ebbec268b609b99daf1ee067c2e8a56823c3443b403d67a483',
    'contents.json': '62e02735788da3fccdb06cfe41b079bd328e95423d8581499f50277ff5a8ed19',
    'e2d.yaml': '528060d6d9a59b5725cf2ce1f5658ceb2b5d86c5018133d90610bb9c49c5cd96',
    'names.json': 'cd6ab9fffec013a460ccf0802562753b3025dda2a303453bd7b67671fb84c2f8',
    'node.tar.gz': '9678ed6b52af5df8fd3ee8b7367221ee19c048807f26f077b8bd696a89f79734',
    'responses.json': '900809490a0a36cefbd947c2ede947bbf7c642c94d3974fd687d0dc0b38e749a',
    'shared-store.json': 'dc56d73d3cd3cf0044cb90d5deb9de78a8ae746adaebab51c09b636cc4896435',
    'shared-store.tar.gz': 'c4d0c4b82958d4d058e690cb1dce2bdb20e8eba042d81c1efc9e4f288b22bd3b',
    'store.tar.gz': '297533cb5c87d713d685309bd5665af3de57ca8ace5eec50c3516f009f268963',
    'types.json': '337f4f26cc4bc7756683b1a096b1bcd65d25713fc406eb83a068368d67fafd88',
  },
  d58f1403: {
    'backup-only.json': 'cc80140f9d3cac412d63d45aaf497f73d6a9b6c54ce8f455368adc680a151f66',
    'backup-only.tar.gz': 'bd619f59aec97f2aa0a7a4b013ce96a3112259397f2e7e033a98c3e85347277a',
    'bundle.gz': '7044893173b7fe81a386eeba4e7e482b6ab8eb1e020b23f57c761c66af754c42',
    'chart-values.json': 'e6948f4f995ae72bc4bad1638c0619e02cfe086699c947a225b1153adfab02d1',
    'chart.tar.gz': '46c5e288b6d2a2438de9333143dbe0a642493d4fddb3d73d282eabd75c006811',
    'commands.json': '0c01dab3239441f988871339fb84434e280fc8679b90c6a2b3d54483e9738eee',
    'contents.json': '76320eb02e412b625f2273f139cc5cf13a5ca89a1bca28001fdfc89cc5defeae',
    'e2d.yaml': '528060d6d9a59b5725cf2ce1f5658ceb2b5d86c5018133d90610bb9c49c5cd96',
    'names.json': 'aab759623991c2acb34cf5020f148588803c20225c0f0f9881a4222e53c7fb7a',
    'node.tar.gz': '8b5270d78acc1f0287285c37fcc492565e7bbf4ffd9640a70e1f4b1a2a82665d',
    'responses.json': 'e2a180e80f4eca6a6946139cec34473204661d0ded3a23db0502414dcd798d5e',
    'store.tar.gz': '528caf01b4f29fbdc046b9d78dd2f5a81eb12fbeb797fc0ca5c379e3d265b50e',
    'types.json': 'bc773188bde0ea653c0efb7057487a480ab69fa2c21d3d1d538f8b7c4bbaefdb',
  },
  '1e7bd644': {
    'bundle.gz': '52616056d2cd32a1ad4b0fe94842f87d9f34a528cc8e1ef24be74e2554ec1661',
    'commands.json': '688de13cff39b9e30bf7218e8f2f4a787c3a0571e48ce5565c96d9a51702a677',
    'contents.json': 'd78606b3960e52386a634b048c7e2cb6c3cbbdb72cc036561675c412594c74cb',
    'e2d.yaml': '70f16c6d8b8000b5a051f471f66af183688ab0ccd55dd3d78421801c18133de0',
    'names.json': '02be27b10734593b9ee68b63dd9be4cf67b4831f9153067fbaf162e656b4459e',
    'node.tar.gz': '17ac0d966cff2f97a071d8d5e05e4689e5e915254e280cbbf127aefc0e69d159',
    'responses.json': '962ef271a194bbbb30bbbe4fc614c3e3606ce3873ed0903e57974408464758e5',
    'store.tar.gz': '122f269133e041956af81b9b297349b6b1367ac4ad41f7fbc234f1661b92815a',
    'types.json': '192fd5c9ce2210d434555d05f8427db712f67b633fee4591325f9539eda5dedf',
  },
  '3c31f5e0': {
    'commands.json': '4a039c920f3503d4429c6bf8ceadf94fd1ed77b7d73aaa3427c35ee4f8139d01',
    'contents.json': 'c8f7e18a62c6c20faf607a3ffc8c0feb48e2f9dbac2b3e63243f08653393b7c8',
    'e2d.yaml': 'c65849e4a534e3879ffcc5ea447dfca915e9a34e0cff93b5e04b089555201ff3',
    'names.json': 'ec1276c88dc710c678b022c386286c152a0fbcd86b6e81811e0e22c875750322',
    'node.tar.gz': '0563e6d3603b7fb97d2e64ba11267e023c31fb4df370d54af00f7e24849d1e5e',
    'responses.json': '3b7b0f26148312beed2a8660cfacac17a7072b0b2815bd0ad5e9fa4b9b70cd80',
    'shop.mjs': 'c9b1556c862eac6fbad42d73e5573eb37345b6744773c1be436b4bbb5dcac882',
    'store.tar.gz': '75b4d9e7f0a68166289a926cb67a372d78ee3a6cd53c093536091b8272635f1b',
    'types.json': 'bd65107d3f900d6bbb6b26af191cebb2efd4db4a137e3ddb592b07b69397f53e',
  },
  e8a18a6: {
    'commands.json': 'c753f4c6492c16b56b775edccf42bdc04a1bde166216af2e1bbd0b8e6e61426d',
    'contents.json': 'b72df534fc759615f849f3c6bf7c130a930eb2eb1aaac35b091d5a571353d6d4',
    'e2d.yaml': 'b19026f8e9b1a21db92c756987751620085e56d55e4f46f902c6f0b038da0f7c',
    'names.json': '8a1c53d24bcf8276f36d19d809b57f29d57ceb8098c3fdb1b8c4671225e1ca33',
    'node.tar.gz': '31da1bc7ae565a18663ffa6cc4b8e4de6aacc43bc0e4dfc0abb0d453fdf49cc6',
    'responses.json': '15cba6edfa503771b910f199145ad18b2e5699baca49daa31db10c68ccbbeeec',
    'store.tar.gz': '685d3aad19331541c7ab81dd660c5b2d678bc963379ff82222fa3fe1b5ff022f',
    'types.json': '0a85027b321889bd0be45e1faf5ec4ea4039c23f8477fdf77fe251ad99448387',
  },
};

test.each(releases)('the fixtures of %s are unchanged', (release) => {
  const sums = readdirSync(fixturePath(release, '.')).map((name) => [
    name,
    createHash('sha256')
      .update(readFileSync(fixturePath(release, name)))
      .digest('hex'),
  ]);
  expect(Object.fromEntries(sums)).toEqual(sha256[release]);
});

test('every release that has fixtures is tested', () => {
  expect(readdirSync(fixturesDirectory).sort()).toEqual([...releases, 'README.md'].sort());
});
