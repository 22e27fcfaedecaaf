using ActorQuorum.Proofs.Loads;

namespace ActorQuorum.Chaos.Pressure;

/// <summary>Three nodes, each on its own small disk. The ports are fixed, because the driver has its own network namespace.</summary>
internal sealed class PressureCluster(PressurePlan plan, string directory) : IDisposable
{
    private readonly List<SmallDisk> _disks = [];
    private readonly List<SlowLink> _links = [];
    private readonly List<NodeProcess> _nodes = [];

    public IReadOnlyList<SmallDisk> Disks => _disks;

    public IReadOnlyList<NodeProcess> Nodes => _nodes;

    public static IEnumerable<int> Members => Enumerable.Range(1, PressurePlan.Members);

    public static string GetClientAddress(int member) => $"127.0.0.1:{32010 + member}";

    public void Start(string program, Violations violations)
    {
        var settings = WriteSettings(directory, plan.GetSettings());
        if (plan.Shape.Has(AdverseCondition.SlowLink)) _links.AddRange(Members.Select(member => new SlowLink(GetPeerPort(member))));
        foreach (var member in Members)
        {
            var disk = new SmallDisk(Path.Combine(directory, $"disk-{member}"), plan.Shape.DiskBytes);
            _disks.Add(disk);
            List<string> arguments = ["run", "-c", settings, "-n", $"n{member}", "--set", $"node.data-dir={disk.DataDirectory}"];
            if (plan.HasWeakMember && member == PressurePlan.WeakMember) arguments.AddRange("--set", "election.priority=0");
            if (_links.Count > 0) arguments.AddRange("--set", $"peers.dial={GetDetours(member)}");
            _nodes.Add(new($"n{member}", program, arguments, violations));
        }

        foreach (var node in _nodes) node.Start();
    }

    /// <summary>Zero removes the limit.</summary>
    public void LimitLinks(int bytesPerSecond)
    {
        foreach (var link in _links) link.BytesPerSecond = bytesPerSecond;
    }

    public void Dispose()
    {
        foreach (var node in _nodes)
        {
            node.Dispose();
            File.WriteAllLines(Path.Combine(directory, $"{node.Name}.log"), node.Log);
        }

        foreach (var link in _links) link.Dispose();
        foreach (var disk in _disks) disk.Dispose();
    }

    private static int GetPeerPort(int member) => 32000 + member;

    /// <summary>Every connection from or to the weak member passes a proxy.</summary>
    private string GetDetours(int member)
    {
        var targets = Members.Where(other => other != member && (other == PressurePlan.WeakMember || member == PressurePlan.WeakMember));
        return string.Join(',', targets.Select(other => $"n{other}={_links[other - 1].Address}"));
    }

    public static string WriteSettings(string directory, string settings)
    {
        var members = Members.Select(i => new MemberContact($"n{i}", $"127.0.0.1:{GetPeerPort(i)}", GetClientAddress(i)));
        var path = Path.Combine(directory, "cluster.conf");
        Directory.CreateDirectory(directory);
        File.WriteAllLines(path, [ClusterSettings.Format("pressure", members), "actorquorum {", settings, "}"]);
        return path;
    }
}
