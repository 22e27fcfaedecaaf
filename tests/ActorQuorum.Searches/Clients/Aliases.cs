global using NodeCondition = ActorQuorum.Tests.Clients.NodeCondition;
global using PlayedClient = ActorQuorum.Tests.Clients.SessionFixture;
global using PlayedCluster = ActorQuorum.Tests.Clients.FakeClusterState;
global using PlayedNode = ActorQuorum.Tests.Clients.FakeServer;
global using PlayedChannel = ActorQuorum.Tests.Clients.FakeChannel;
