using System.Text;

namespace ActorQuorum.Tests.Configuration;

internal sealed class ConfigurationFiles : IDisposable
{
    public const string Cluster =
        "cluster { id = c, members { n1 { peer = \"h:1\", client = \"h:2\" }, n2 { peer = \"h:3\", client = \"[::1]:4\" } } }";

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("actorquorum-conf-");

    public string GetPath(string name) => Path.Combine(_directory.FullName, name);

    public string Write(string name, string text) => Write(name, Encoding.UTF8.GetBytes(text));

    public string Write(string name, byte[] bytes)
    {
        var path = GetPath(name);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllBytes(path, bytes);
        return path;
    }

    /// <summary>Writes a file with a cluster on line 1 and the given settings from line 2.</summary>
    public string WriteSettings(string text) => Write("x.conf", $"actorquorum {{ {Cluster}\n{text}\n}}");

    public void Dispose() => _directory.Delete(recursive: true);
}
