using System.IO.Compression;
using System.Text;

namespace ActorQuorum.Formats.Generator.Scenarios;

/// <summary>The examples of one build. They stay in memory until all are complete, so a failed run leaves no files.</summary>
internal sealed class ExampleSet
{
    private readonly Dictionary<string, byte[]> _files = [];

    /// <summary>Adds the given files and directories of <paramref name="root"/>, with the answers that the build gave for them.</summary>
    public void Add(string name, string expected, string root, params IEnumerable<string> paths)
    {
        using var bytes = new MemoryStream();
        using (var zip = new ZipArchive(bytes, ZipArchiveMode.Create))
        {
            foreach (var path in paths) Pack(zip, root, path);
        }

        _files.Add($"{name}.zip", bytes.ToArray());
        _files.Add($"{name}.txt", Encoding.UTF8.GetBytes(expected));
        Console.WriteLine($"Recorded {name}");
    }

    public void Save(string directory)
    {
        Directory.CreateDirectory(directory);
        foreach (var (name, bytes) in _files)
        {
            using var file = new FileStream(Path.Combine(directory, name), FileMode.CreateNew);
            file.Write(bytes);
        }
    }

    private static void Pack(ZipArchive zip, string root, string path)
    {
        var full = Path.Combine(root, path);
        if (!Directory.Exists(full))
        {
            zip.CreateEntryFromFile(full, path, CompressionLevel.SmallestSize);
            return;
        }

        zip.CreateEntry($"{path}/");
        foreach (var child in Directory.GetFileSystemEntries(full).Order(StringComparer.Ordinal))
            Pack(zip, root, $"{path}/{Path.GetFileName(child)}");
    }
}
