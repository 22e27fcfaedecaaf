using ActorQuorum.Configuration;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.Platform.Files;
using ActorQuorum.TestKit.Disk;
using ActorQuorum.Tests.Replicas;

namespace ActorQuorum.Tests.Values;

public sealed class FileHandleCacheTests
{
    [Fact]
    public void A_store_has_more_value_files_than_the_process_can_open()
    {
        var fixture = new ValueFixture(ValueFixture.Options with { FileBytes = 1000 });
        fixture.Disk.MaxOpenFiles = 8;
        fixture.Restart();
        fixture.Fill(200);
        fixture.Fill(200, every: 2);
        fixture.Compact();
        var digest = fixture.Digest;

        fixture.Reclaim().MovedBytes.ShouldBeGreaterThan(0);
        fixture.Restart();

        fixture.Values.Files.All.Count().ShouldBeGreaterThan(40);
        fixture.Digest.ShouldBe(digest);
        for (var i = 0; i < 200; i++) fixture.Get(ValueFixture.Key(i))!.ShouldStartWith($"<{i}@");
    }

    [Fact]
    public void A_start_that_fails_returns_its_descriptors()
    {
        var (disk, self) = (new SimulatedDisk(1) { MaxOpenFiles = 1024 }, new MemberInfo(new(1), "n1", "n1:1", "n1:2"));
        var options = TestReplica.Options with { Storage = StorageKind.Disk, DataDirectory = "data" };
        var room = disk.Descriptors.AvailableForClients;
        Open().Dispose();
        disk.FlipBit(disk.FilesUnder(Path.Combine("data", "log")).Single().Path, 20, 0);

        Should.Throw<IOException>(Open);

        disk.Descriptors.AvailableForClients.ShouldBe(room);

        LiveStorage Open() => LiveStorage.Open(disk, options, new(1, self, [self]), () => 1, new());
    }

    [Fact]
    public void Clients_get_the_descriptors_that_neither_storage_nor_the_program_needs()
    {
        var open = 200;
        var account = new FileDescriptorBudget(1024, () => open);
        account.Count();
        var room = account.AvailableForClients;

        account.Reserve(50);
        account.AddConnection();
        open += 1 + 100;
        account.Count().ShouldBe(301);

        account.AvailableForClients.ShouldBe(room - 151);
        account.AvailableForPeers.ShouldBeGreaterThan(account.AvailableForClients);
    }
}
