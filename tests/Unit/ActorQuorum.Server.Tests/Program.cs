using ActorQuorum.Server.Tests.Clients;
using ActorQuorum.Server.Tests.Costs;
using ActorQuorum.Server.Tests.Hosting;

namespace ActorQuorum.Server.Tests;

/// <summary>Tests that limit the thread pool start this assembly as a program, and so does WebApplicationFactory.</summary>
internal static class Program
{
    public static void Main(string[] args)
    {
        if (args is [nameof(StarvedPoolTests), var scenario, var connection]) StarvedPoolTests.RunChild(scenario, connection);
        else if (args is [nameof(BusyPoolTests), var load, var cluster, var maxStall]) BusyPoolTests.RunChild(load, cluster, maxStall);
        else if (args is [['-', '-', ..], ..]) TestHostTests.RunService(args);
        else CostProgram.Run(args);
    }
}
