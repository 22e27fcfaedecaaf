using CliWrap.Buffered;

namespace ActorQuorum.Tests.Platform;

/// <summary>Creates certificates and CRLs with the real openssl, in a temporary directory.</summary>
internal sealed class OpenSsl : IDisposable
{
    public const string Authority = "basicConstraints=critical,CA:true";

    private const string NewKey = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes";

    private readonly ScratchFolder _directory = ScratchFolder.InTemp();
    private int _serial = 0x1000;

    public void Dispose() => _directory.Dispose();

    public string GetPath(string file) => _directory.GetPath(file).Replace('\\', '/');

    public Task CreateRootAsync(string name) =>
        RunAsync($"req -x509 {NewKey} -subj /CN={name} -days 90 -keyout {name}.key -out {name}.crt");

    /// <summary>Writes NAME.crt, NAME.key, and NAME.pem with the chain and the key. It adds no extensions of its own.</summary>
    public async Task IssueAsync(string name, string issuer, string extensions = "", string? commonName = null, int days = 90)
    {
        await File.WriteAllTextAsync(GetPath("extensions"), extensions);
        await RunAsync($"req -new {NewKey} -subj /CN={commonName ?? name} -keyout {name}.key -out {name}.csr");
        await RunAsync(
            $"x509 -req -in {name}.csr -days {days} -CA {issuer}.crt -CAkey {issuer}.key -set_serial {++_serial} -out {name}.crt"
            + (extensions.Length > 0 ? " -extfile extensions" : ""));
        Join($"{name}.pem", $"{name}.crt", $"{issuer}.crt", $"{name}.key");
    }

    /// <summary>Writes a CRL from the CA "ca". The serial numbers are hexadecimal, and a later minute makes the CRL newer.</summary>
    public async Task CreateListAsync(string file, int minute, string extensions, params string[] serials)
    {
        var entries = serials.Select(serial => $"R\t491231000000Z\t200101000000Z\t{serial}\tunknown\t/CN={serial}\n");
        await File.WriteAllTextAsync(GetPath("index"), string.Concat(entries));
        await File.WriteAllTextAsync(
            GetPath("ca.cnf"), $"[ca]\ndefault_ca=c\n[c]\ndatabase=index\ndefault_md=sha256\ndefault_crl_days=9\n[list]\n{extensions}\n");
        await RunAsync(
            $"ca -config ca.cnf -cert ca.crt -keyfile ca.key -gencrl -crlexts list -crl_lastupdate 2020010100{minute:00}00Z -out {file}");
    }

    public void Join(string file, params string[] parts) =>
        File.WriteAllText(GetPath(file), string.Concat(parts.Select(part => File.ReadAllText(GetPath(part)))));

    public async Task RunAsync(string arguments)
    {
        Skip.IfNot(OperatingSystem.IsLinux() && File.Exists("/usr/bin/openssl"), "It needs Linux and openssl.");

        // openssl would spend most of its time on loading the system's CAs.
        await CliWrap.Cli.Wrap("openssl").WithArguments(arguments).WithWorkingDirectory(_directory.Path)
            .WithEnvironmentVariables(variables => variables.Set("SSL_CERT_FILE", "/dev/null")).ExecuteBufferedAsync();
    }
}
